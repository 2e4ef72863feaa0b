#include "storage/cleaner/reclaiming.h"

#include <cstdlib>

#include "storage/cleaner/limits.h"

namespace braid::storage {

void Reclaiming::refused(std::int64_t now_ms) {
  is_active_ = true;
  refused_at_ms_ = now_ms;
}

bool Reclaiming::observe(const Round& round, std::int64_t now_ms) {
  if (round.has_work) worked_at_ms_ = now_ms;
  const bool refuses = is_active_ && now_ms - refused_at_ms_ < kReclaimingPauseMs;
  const bool is_idle = now_ms - worked_at_ms_ >= kReclaimingPauseMs;
  if (!refuses && (is_idle || !round.is_nearly_full)) is_active_ = false;
  shortfall_bytes_ = refuses ? round.shortfall_bytes : 0;
  if (shortfall_bytes_ == 0 || !is_idle || now_ms != refused_at_ms_) return false;
  const bool has_changed = std::abs(shortfall_bytes_ - logged_bytes_) > logged_bytes_ / 8;
  if (logged_at_ms_ && now_ms - *logged_at_ms_ < (has_changed ? kReclaimingPauseMs : kShortfallLogIntervalMs))
    return false;
  logged_bytes_ = shortfall_bytes_;
  logged_at_ms_ = now_ms;
  return true;
}

}  // namespace braid::storage

#include "broker/logging/log_rate.h"

#include <algorithm>
#include <chrono>

#include "broker/limits.h"

namespace braid::broker {

void LogRate::refill(protocol::Instant now) {
  const std::int64_t seconds = std::chrono::duration_cast<std::chrono::seconds>(now - refilled_at_).count();
  if (seconds <= 0) return;
  const std::int64_t refill_seconds = std::min(seconds, kLogBurstLines);  // more than a burst changes nothing
  used_lines_ = std::max<std::int64_t>(0, used_lines_ - refill_seconds * kLogLinesPerSecond);
  refilled_at_ = now;
}

std::optional<std::int64_t> LogRate::admit(protocol::Instant now) {
  refill(now);
  if (used_lines_ == kLogBurstLines) {
    ++left_out_;
    return std::nullopt;
  }
  ++used_lines_;
  return take_left_out();
}

std::int64_t LogRate::admit_left_out(protocol::Instant now) {
  refill(now);
  if (left_out_ == 0 || used_lines_ == kLogBurstLines) return 0;
  ++used_lines_;
  return take_left_out();
}

}  // namespace braid::broker

#pragma once

#include <cstdint>
#include <cstdlib>
#include <optional>

#include "storage/cleaner/limits.h"

namespace braid::storage {

/// Decides when a lasting problem is logged again: soon if its size has changed, and otherwise seldom. Times are
/// uptime.
class RepeatedWarning {
 public:
  explicit RepeatedWarning(std::int64_t changed_pause_ms) : changed_pause_ms_(changed_pause_ms) {}

  bool admit(std::int64_t bytes, std::int64_t now_ms) {
    const bool has_changed = std::abs(bytes - logged_bytes_) > logged_bytes_ / 8;
    if (logged_at_ms_ && now_ms - *logged_at_ms_ < (has_changed ? changed_pause_ms_ : kShortfallLogIntervalMs))
      return false;
    logged_bytes_ = bytes;
    logged_at_ms_ = now_ms;
    return true;
  }

 private:
  const std::int64_t changed_pause_ms_;
  std::int64_t logged_bytes_ = 0;
  std::optional<std::int64_t> logged_at_ms_;
};

}  // namespace braid::storage

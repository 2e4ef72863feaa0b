#pragma once

#include <cstdint>
#include <optional>

namespace braid::storage {

/// Decides when the cleaner treats its disk as full, and when it tells the operator that this is not enough. It has no
/// clock and does no I/O. Times are uptime.
class Reclaiming {
 public:
  /// The store has refused records.
  void refused(std::int64_t now_ms);
  /// True from a refusal until records are accepted again and either the disk is no longer nearly full or nothing more
  /// can be gained. Stopping at the first accepted record would bring the next refusal moments later.
  bool is_active() const { return is_active_; }

  struct Round {
    bool is_nearly_full = false;
    bool has_work = false;             // the cleaner is freeing files
    std::int64_t shortfall_bytes = 0;  // from estimate_shortfall()
  };
  /// Returns whether the shortfall should be logged now.
  bool observe(const Round& round, std::int64_t now_ms);
  /// How much more must be deleted before records are accepted again. It is 0 while they are accepted.
  std::int64_t shortfall_bytes() const { return shortfall_bytes_; }

 private:
  bool is_active_ = false;
  std::int64_t refused_at_ms_ = 0;
  std::int64_t worked_at_ms_ = 0;
  std::int64_t shortfall_bytes_ = 0;
  std::int64_t logged_bytes_ = 0;
  std::optional<std::int64_t> logged_at_ms_;
};

}  // namespace braid::storage

#pragma once

#include <cstdint>
#include <optional>
#include <utility>

#include "protocol/base/clock.h"

namespace braid::broker {

/// Limits log lines that outsiders can cause: kLogBurstLines at once, then kLogLinesPerSecond. Time is a parameter. One
/// thread.
class LogRate {
 public:
  /// Whether a line may be written now; if so, how many were left out since the last one.
  std::optional<std::int64_t> admit(protocol::Instant now);

  /// For a line about nothing but those that were left out: how many, once one may be written; else 0.
  std::int64_t admit_left_out(protocol::Instant now);
  /// The same at the end, when there is no time to wait for that.
  std::int64_t take_left_out() { return std::exchange(left_out_, 0); }
  std::int64_t left_out() const { return left_out_; }

 private:
  void refill(protocol::Instant now);

  std::int64_t used_lines_ = 0;  // of the burst
  std::int64_t left_out_ = 0;    // since the last admitted line
  protocol::Instant refilled_at_{};
};

}  // namespace braid::broker

#pragma once

#include <chrono>
#include <cstdint>

#include "protocol/base/clock.h"
#include "storage/statistics/counted_histogram.h"

namespace braid::broker {

/// Numbers that only grow, at one moment: what happened lately is the difference between two of them. A value.
struct GrowingFigures {
  protocol::Instant at{};
  std::chrono::nanoseconds loops_ran{};  // processor time of all loops
  std::int64_t metadata_end = 0;         // of the metadata log
  storage::DurationHistogram::Counts syncs_us{};
};

/// Remembers such figures, so that each page tells of the last one to two minutes, or of longer where nobody asked in
/// between. Nothing is counted for it besides. One thread.
class GrowthWindow {
 public:
  /// Those to compare `now` with; the first ones with themselves.
  GrowingFigures before(const GrowingFigures& now) {
    if (!begun_) previous_ = current_ = now;
    begun_ = true;
    if (now.at - current_.at >= kWindow) {
      previous_ = current_;
      current_ = now;
    }
    return previous_;
  }

 private:
  static constexpr std::chrono::minutes kWindow{1};

  bool begun_ = false;
  GrowingFigures current_;
  GrowingFigures previous_;
};

}  // namespace braid::broker

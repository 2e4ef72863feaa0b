#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>

#include "broker/replication/machine/limits.h"
#include "protocol/base/clock.h"

namespace braid::broker {

/// Turns transferred bytes into a pause. A change of the rate applies to the pause in progress.
class CatchUpThrottle {
 public:
  void charge(std::size_t bytes) { new_bytes_ += static_cast<double>(bytes); }

  /// When the next transfer may begin; `now` if there is no need to wait. A rate of 0 is unlimited.
  protocol::Instant ready_at(protocol::Instant now, std::int64_t bytes_per_second) {
    using Seconds = std::chrono::duration<double>;
    const auto rate = static_cast<double>(bytes_per_second);
    // A little credit makes up for the time that a transfer itself takes.
    debt_bytes_ = std::max(debt_bytes_ - rate * Seconds(now - updated_).count(), -rate / kThrottledChunksPerSecond);
    debt_bytes_ = std::min(debt_bytes_ + new_bytes_, rate * Seconds(kThrottlePauseMax).count());
    new_bytes_ = 0;
    updated_ = now;
    if (debt_bytes_ <= 0) return now;
    return now + std::chrono::ceil<std::chrono::milliseconds>(Seconds(debt_bytes_ / rate));
  }

 private:
  double debt_bytes_ = 0;
  double new_bytes_ = 0;
  protocol::Instant updated_;
};

}  // namespace braid::broker

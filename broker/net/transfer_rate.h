#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

#include "broker/limits.h"
#include "protocol/base/clock.h"

namespace braid::broker {

/// The bytes that one connection has moved, in either direction, since the broker began to wait for its client.
class TransferRate {
 public:
  void restart(protocol::Instant now) {
    started_at_ = now;
    bytes_ = 0;
  }
  void add(std::size_t bytes) { bytes_ += static_cast<std::int64_t>(bytes); }

  /// Whether the rate was below kShortMemoryBytesPerSecond for more than kShortMemoryGraceMs. Each verdict starts a new
  /// measurement, because a client that was fast may stop.
  bool is_too_low(protocol::Instant now) {
    constexpr std::int64_t kSecondMs = 1000;
    const auto age_ms = std::chrono::duration_cast<std::chrono::milliseconds>(now - started_at_).count();
    if (age_ms <= kShortMemoryGraceMs) return false;
    const bool is_low = bytes_ < age_ms * kShortMemoryBytesPerSecond / kSecondMs;
    restart(now);
    return is_low;
  }

 private:
  protocol::Instant started_at_{};
  std::int64_t bytes_ = 0;
};

}  // namespace braid::broker

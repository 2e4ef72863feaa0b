#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <utility>

#include "protocol/base/clock.h"

namespace braid::broker {

/// Measures the CPU time of an event loop's turns. A turn is one handler, during which all others wait. Reading the CPU
/// time is a system call, so it is read once per kResolution at most, and a turn may seem longer by that much. Used on
/// the loop's thread.
class TurnMeter {
 public:
  using Duration = std::chrono::nanoseconds;
  static constexpr std::chrono::milliseconds kResolution{1};
  static constexpr std::chrono::milliseconds kLongTurn{20};
  static constexpr std::chrono::minutes kWindow{1};

  struct Statistics {
    Duration longest{0};           // of the last one to two windows
    std::uint64_t long_count = 0;  // of all turns above kLongTurn
  };

  /// The clock must outlive this object. `cpu_time` returns that of the calling thread.
  TurnMeter(const protocol::Clock& clock, std::function<Duration()> cpu_time)
      : clock_(clock), cpu_time_(std::move(cpu_time)) {}

  /// Call it before the first turn.
  void start();
  void turn_ended();
  Statistics statistics() const;

 private:
  const protocol::Clock& clock_;
  const std::function<Duration()> cpu_time_;
  protocol::Instant read_at_{};
  Duration cpu_time_read_{0};
  protocol::Instant window_began_{};
  Duration longest_{0};  // in the current window
  Duration longest_before_{0};
  std::uint64_t long_count_ = 0;
};

}  // namespace braid::broker

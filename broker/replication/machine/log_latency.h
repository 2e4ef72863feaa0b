#pragma once

#include <array>
#include <chrono>
#include <optional>

#include "storage/types.h"

namespace braid::broker {

/// Times the waits for the writes or for the fsyncs of one log, and decides whether it is persistently much slower than
/// that of another broker. A wait lasts until the log next advances, so it excludes the time spent in a queue. It
/// counts only in proportion to the bytes that quick brokers write too, so a copy or a move never makes a log slow.
class LogLatency {
 public:
  using Duration = std::chrono::nanoseconds;
  struct Sample {
    storage::LogPosition reached = {};
    storage::LogPosition awaited = {};  // above `reached` while something waits
    double shared_part = 1;             // that proportion, for the wait that was in progress until this sample
    bool has_shared_bytes = true;       // in the same wait
  };

  /// The lowest recent() of the other brokers.
  struct Peers {
    std::optional<Duration> fastest = {};
    std::optional<Duration> fastest_active = {};  // of those that have ended a wait within half of `slow_time`
  };

  /// The log becomes slow once its slow waits add up to `slow_time`. That needs an active peer, because an idle one may
  /// have become just as slow without noticing. Returns whether slow() has changed.
  bool advance(const Sample& sample, Duration elapsed, const Peers& peers, Duration slow_time);

  /// The longest recent wait, including the current one. Empty if the log has been idle. A slow log that is quick
  /// again leaves out its earlier waits, so that no leader drops it from an ISR because of them.
  std::optional<Duration> recent() const;
  /// The time since a wait last ended.
  std::optional<Duration> age() const { return age_; }
  /// Zero unless the log is slow. It then keeps its value until the latency doubles.
  std::chrono::milliseconds slow() const { return slow_; }
  /// Whether the log is not slow, but its last wait had shared bytes, and was slow if all of it counts.
  bool may_be_slow() const { return was_long_ && slow_.count() == 0; }

 private:
  /// Returns whether the wait that was in progress is slow.
  bool time_wait(const Sample& sample, Duration elapsed, std::optional<Duration> fastest_peer);
  void track_quick_waits(bool has_wait_ended, Duration elapsed);
  bool is_slow(Duration delay, std::optional<Duration> fastest_peer) const;
  void judge(bool is_waiting_slowly, Duration elapsed, const Peers& peers, Duration slow_time);

  Sample previous_;
  Duration wait_{0};
  Duration counted_{0};                           // the part of `wait_` that is in `slow_total_`
  std::array<std::optional<Duration>, 2> peaks_;  // of the current period and the one before
  Duration period_age_{0};
  std::optional<Duration> age_;
  Duration quick_time_{0};              // since a wait was last long enough to keep a log slow
  std::optional<Duration> quick_peak_;  // of the waits that have ended in that time
  Duration slow_total_{0};
  int slow_waits_ = 0;  // in `slow_total_`, up to kSlowWaitsMin
  Duration normal_{0};  // how long the log has worked normally
  Duration hold_{0};
  bool was_long_ = false;
  std::chrono::milliseconds slow_{0};
};

}  // namespace braid::broker

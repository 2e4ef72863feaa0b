#pragma once

#include <atomic>
#include <functional>
#include <string_view>

#include "broker/client/host_clock.h"
#include "broker/client/outcome.h"

namespace braid::client {

/// From now on SIGINT, SIGTERM and SIGHUP expire every Deadline instead of ending the process, so that it can clean up.
void catch_interrupts();
/// The signal that was caught, or 0.
int interrupt_signal();

/// The longest that a wait blocks before it checks its deadline again.
inline constexpr double kWaitSliceSeconds = 0.1;

/// Blocks until poll(2) reports one of `events` (true), or until the time has passed or a signal arrives (false).
bool wait_for_events(int descriptor, short events, double seconds);

/// The bound on a wait. Each `what` below completes the phrase "waiting for" in the message of a timeout.
class Deadline {
 public:
  /// Another thread ends the wait early by setting `cancelled`, which must outlive the deadline and its copies.
  explicit Deadline(double seconds, const std::atomic<bool>* cancelled = nullptr)
      : seconds_(seconds), end_(seconds_now() + seconds), cancelled_(cancelled) {}

  /// The same deadline, for work that must finish even after Ctrl-C.
  Deadline uninterruptible() const;
  /// This deadline, or `seconds` from now if that is earlier.
  Deadline within(double seconds) const;
  double seconds_left() const { return end_ - seconds_now(); }

  /// Fails once the time is up or the user has interrupted the program.
  Outcome<> check(std::string_view what) const;
  /// Waits for poll(2) events.
  Outcome<> wait(int descriptor, short events, std::string_view what) const;
  /// Calls `condition` until it is true or fails. The pause between calls is 5 % of the time waited so far, which keeps
  /// both the load on the broker and the error of a measured wait small.
  Outcome<> poll(std::string_view what, const std::function<Outcome<bool>()>& condition) const;

 private:
  double seconds_;
  double end_;
  const std::atomic<bool>* cancelled_;
  bool interruptible_ = true;
};

}  // namespace braid::client

#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>

#include "broker/runtime/job.h"

namespace braid::broker {

/// A timer on the monotonic clock, used by the thread of one loop. Setting or destroying it cancels its waits, except
/// those that have expired already and are queued on the loop.
class Timer {
 public:
  using Duration = std::chrono::nanoseconds;

  /// By default it never expires. The loop must outlive it.
  explicit Timer(boost::asio::io_context& loop, Duration timeout = Duration::max());
  ~Timer();

  void expires_after(Duration timeout);
  void expires_at(std::chrono::steady_clock::time_point deadline);
  void cancel();

  /// Returns true if the timer expired, and false if the wait was cancelled.
  boost::asio::awaitable<bool> wait();
  /// Calls `job` on the loop when the timer expires, unless the wait is cancelled.
  void on_expiry(Job job);

 private:
  boost::asio::steady_timer timer_;
};

/// Suspends the calling coroutine for this long.
boost::asio::awaitable<void> delay(Timer::Duration duration);

}  // namespace braid::broker

#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>
#include <chrono>
#include <utility>
#include "broker/runtime/timer.h"

namespace braid::broker {

/// Tells one coroutine, any number of times, that there is work. One thread.
class Trigger {
 public:
  using Duration = Timer::Duration;

  explicit Trigger(boost::asio::io_context& loop) : timer_(loop) {}

  void fire() {
    fired_ = true;
    timer_.cancel();
  }
  /// Returns whether it has fired since the last wait, waiting at most `timeout` for that.
  boost::asio::awaitable<bool> wait(Duration timeout = Duration::max()) {
    if (!fired_) {
      timer_.expires_after(timeout);
      co_await timer_.wait();
    }
    co_return std::exchange(fired_, false);
  }

 private:
  Timer timer_;
  bool fired_ = false;
};

}  // namespace braid::broker

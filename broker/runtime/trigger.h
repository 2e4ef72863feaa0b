#pragma once

#include <boost/asio/as_tuple.hpp>
#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <chrono>
#include <utility>

namespace braid::broker {

/// Tells one coroutine, any number of times, that there is work. One thread.
class Trigger {
 public:
  using Duration = boost::asio::steady_timer::duration;

  explicit Trigger(boost::asio::io_context& loop) : timer_(loop) {}

  void fire() {
    fired_ = true;
    timer_.cancel();
  }
  /// Returns whether it has fired since the last wait, waiting at most `timeout` for that.
  boost::asio::awaitable<bool> wait(Duration timeout = Duration::max()) {
    if (!fired_) {
      timer_.expires_after(timeout);
      static_cast<void>(co_await timer_.async_wait(boost::asio::as_tuple(boost::asio::use_awaitable)));
    }
    co_return std::exchange(fired_, false);
  }

 private:
  boost::asio::steady_timer timer_;
  bool fired_ = false;
};

}  // namespace braid::broker

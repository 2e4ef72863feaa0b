#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>
#include "broker/runtime/timer.h"

namespace braid::broker {

/// One coroutine of a loop that waits to be woken, once; woken before or while it waits. One thread.
class Wake {
 public:
  explicit Wake(boost::asio::io_context& loop) : timer_(loop) {}

  void now() {
    woken_ = true;
    timer_.cancel();
  }
  boost::asio::awaitable<void> wait() {
    if (!woken_) co_await timer_.wait();
  }

 private:
  Timer timer_;  // never expires
  bool woken_ = false;
};

}  // namespace braid::broker

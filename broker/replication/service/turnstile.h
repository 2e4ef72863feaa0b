#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>
#include <cstddef>
#include <deque>

#include "broker/runtime/wake.h"

namespace braid::broker {

/// A semaphore for the coroutines of one loop, which enter in the order of their arrival.
class Turnstile {
 public:
  Turnstile(boost::asio::io_context& loop, std::size_t places) : loop_(loop), free_places_(places) {}

  boost::asio::awaitable<void> enter() {
    if (free_places_ > 0) {
      --free_places_;
      co_return;
    }
    Wake wake(loop_);
    waiting_.push_back(&wake);
    co_await wake.wait();
  }
  void leave() {
    if (waiting_.empty()) {
      ++free_places_;
      return;
    }
    waiting_.front()->now();
    waiting_.pop_front();
  }

 private:
  boost::asio::io_context& loop_;
  std::size_t free_places_;
  std::deque<Wake*> waiting_;
};

}  // namespace braid::broker

#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/this_coro.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <cstddef>

#include "broker/http/limits.h"

namespace braid::broker {

/// Keeps a loop over many partitions from delaying clients: `if (pacer.due()) co_await pacer.yield();`. Pointers into
/// the lane's state are invalid after a yield.
class Pacer {
 public:
  bool due(std::size_t items = 1) {
    items_ += items;
    return items_ >= kFiguresAtOnceMax;
  }

  boost::asio::awaitable<void> yield() {
    items_ = 0;
    const auto executor = co_await boost::asio::this_coro::executor;
    co_await boost::asio::post(executor, boost::asio::use_awaitable);
  }

 private:
  std::size_t items_ = 0;
};

}  // namespace braid::broker

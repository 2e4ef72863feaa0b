#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>

#include "broker/runtime/spawn.h"

namespace braid::broker {

/// Keeps a loop over many partitions from delaying clients: `if (pacer.due()) co_await pacer.yield();`. Pointers into
/// the lane's state are invalid after a yield.
class Pacer {
 public:
  bool due(std::size_t items = 1) {
    items_ += items;
    return items_ >= kItemsPerTurnMax;
  }

  boost::asio::awaitable<void> yield() {
    items_ = 0;
    return yield_to_own_loop();
  }

 private:
  static constexpr std::size_t kItemsPerTurnMax = 1000;  // about 100 microseconds

  std::size_t items_ = 0;
};

}  // namespace braid::broker

#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/intrusive/list.hpp>
#include <utility>

#include "broker/coordinator/consumer/partition_set.h"
#include "broker/runtime/timer.h"
#include "protocol/base/clock.h"

namespace braid::broker {

/// Where the fetch of one share session waits for records. Lane only.
class FetchSignal {
 public:
  explicit FetchSignal(boost::asio::io_context& loop) : timer_(loop) {}

  /// `takes_any`: the fetch has no minimum size, so it will take whatever it is woken for.
  boost::asio::awaitable<void> wait(protocol::Instant::duration timeout, bool takes_any) {
    is_waiting_ = true;
    takes_any_ = takes_any;
    timer_.expires_after(timeout);
    const bool expired = co_await timer_.wait();
    if (expired) is_waiting_ = false;
  }
  /// Returns true if it woke a fetch that will take any record.
  bool wake() {
    if (!std::exchange(is_waiting_, false)) return false;
    timer_.cancel();
    return takes_any_;
  }

 private:
  Timer timer_;
  bool is_waiting_ = false;
  bool takes_any_ = false;
};

/// A session's place in the line of one share partition. Destroying it leaves the line.
struct ShareWatcher : boost::intrusive::list_base_hook<boost::intrusive::link_mode<boost::intrusive::auto_unlink>> {
  /// Has the session's next fetch look at the partition.
  void activate() const { active->insert(id); }

  FetchSignal* signal = nullptr;
  ConsumedPartitions* active = nullptr;  // of the session
  ConsumedPartition id = {};
};

}  // namespace braid::broker

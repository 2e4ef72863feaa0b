#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>

#include "broker/partition/lane_services.h"
#include "broker/partition/partition.h"
#include "broker/runtime/timer.h"

namespace braid::broker {

/// Lets a coroutine wait for the next news of a partition that is not an append.
class PartitionNewsWait final : private Follower {
 public:
  PartitionNewsWait(LaneServices& lane, Partition& partition) : timer_(lane.loop()), partition_(&partition) {
    partition.follow(*this);
  }

  /// Null once the partition is closed.
  Partition* partition() const { return partition_; }
  boost::asio::awaitable<bool> until(protocol::Instant deadline) {
    timer_.expires_at(deadline);
    return timer_.wait();
  }

 private:
  void partition_changed(std::size_t bytes) override {
    if (bytes == 0) timer_.cancel();
  }
  void partition_removed() override {
    partition_ = nullptr;
    timer_.cancel();
  }

  Timer timer_;
  Partition* partition_;
};

}  // namespace braid::broker

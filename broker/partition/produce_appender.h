#pragma once

#include <boost/container/small_vector.hpp>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "broker/partition/partition_registry.h"

namespace braid::broker {

/// Appends the batches of one Produce request, which may span stores: expect() each batch, reserve() once, append()
/// each, then await(). It lives within one job of the lane.
class ProduceAppender {
 public:
  struct Stored {
    storage::Offset base;
    std::optional<storage::Offset> commit_end = {};       // set if the caller must use Partition::await_commit
    std::optional<std::int64_t> original_timestamp = {};  // set for a duplicate, which is not appended again
  };

  ProduceAppender(PartitionRegistry& registry, protocol::WallTime now, Acks acks)
      : registry_(registry), now_(now), acks_(acks) {}

  void expect(const Partition& partition, protocol::ByteView batch);
  /// Reserves space for all expected batches. Returns false if the request must wait (see StoreSet::await_room).
  bool reserve();
  /// Why the store of an expected partition has refused: disk_full, too_large or failed.
  boost::system::error_code refusal(const Partition& partition) { return share_of(partition).refusal; }
  /// Appends a validated batch for which space is reserved. Fails with not_leader, not_enough_replicas,
  /// old_producer_epoch or out_of_order_sequence.
  protocol::Result<Stored> append(Partition& partition, protocol::ByteView batch,
                                  std::span<const std::int64_t> tag_hashes, const storage::BatchLoan* loan = nullptr);
  /// How many times await() notifies its waiter.
  int acknowledgements() const;
  /// Notifies `waiter` when the local copies are as durable as their topics require.
  void await(AckWaiter& waiter) const;

 private:
  /// The part of the request that goes to one store.
  struct Share {
    HostedStore* store = nullptr;
    std::size_t expected_bytes = 0;
    storage::Reservation reservation = {};
    boost::system::error_code refusal = {};
    storage::LogPosition written = {};
    storage::LogPosition synced = {};
  };

  Share& share_of(const Partition& partition);
  std::optional<storage::Offset> require(const Partition& partition, storage::Offset end,
                                         storage::LogPosition position);

  PartitionRegistry& registry_;
  const protocol::WallTime now_;
  const Acks acks_;
  boost::container::small_vector<Share, 4> shares_;
  bool has_paused_partition_ = false;
};

}  // namespace braid::broker

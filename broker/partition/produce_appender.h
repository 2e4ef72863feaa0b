#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>

#include "broker/partition/shard.h"

namespace braid::broker {

/// Appends the batches of one Produce request: expect() each batch, reserve() once, append() each, then await().
/// It lives within one job of the lane.
class ProduceAppender {
 public:
  /// How many times await() notifies its waiter: once for each durability.
  static constexpr int kAcknowledgements = 2;

  struct Stored {
    storage::Offset base;
    std::optional<storage::Offset> commit_end = {};  // set if the caller must use Shard::await_commit for this batch
    std::optional<std::int64_t> original_timestamp = {};  // set for a duplicate, which is not appended again
  };

  ProduceAppender(Shard& shard, protocol::WallTime now, Acks acks) : shard_(shard), now_(now), acks_(acks) {}

  void expect(protocol::ByteView batch);
  /// Reserves space for all expected batches. Fails with not_yet (see Shard::await_room), disk_full, too_large or
  /// failed.
  protocol::Result<void> reserve();
  /// Appends a validated batch. Fails with not_leader, not_enough_replicas, old_producer_epoch or
  /// out_of_order_sequence.
  protocol::Result<Stored> append(Partition& partition, protocol::ByteView batch,
                                  std::span<const std::int64_t> tag_hashes);
  /// Notifies `waiter` when the local copies are as durable as their topics require.
  void await(AckWaiter& waiter) const;

 private:
  std::optional<storage::Offset> require(const Partition& partition, storage::Offset end,
                                         storage::LogPosition position);

  Shard& shard_;
  const protocol::WallTime now_;
  const Acks acks_;
  std::size_t expected_bytes_ = 0;
  storage::Reservation reservation_;
  storage::LogPosition written_;
  storage::LogPosition synced_;
};

}  // namespace braid::broker

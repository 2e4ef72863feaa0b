#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "broker/partition/partition.h"

namespace braid::broker {

/// The protocols of KIP-890. In version 2 the broker adds partitions itself, and every transaction has its own epoch.
enum class TransactionVersion : std::uint8_t { kV1, kV2 };

/// The latest markers that were not appended, because they repeat their producer's last one. Such a marker may also end
/// a transaction that has no records in the partition yet, and the log does not show that. Lane only.
class SkippedMarkers {
 public:
  void add(const Partition& partition, protocol::ProducerId producer);
  std::uint64_t count() const { return count_; }
  /// Whether one was added for the producer since count() returned `since`. Nothing if that is too long ago.
  std::optional<bool> contains(const Partition& partition, protocol::ProducerId producer, std::uint64_t since) const;

 private:
  struct Skipped {
    storage::TopicId topic;
    std::int32_t index = 0;
    protocol::ProducerId producer;

    bool operator==(const Skipped&) const = default;
  };

  std::deque<Skipped> latest_;
  std::uint64_t count_ = 0;
};

/// Closes the race between verifying a write with the transaction coordinator and appending it (KIP-890). If the
/// transaction's marker arrived in between, the write would open a transaction that nobody ends.
///
/// Of the producer state it uses only offsets, so it stays valid when that state is loaded again.
class TransactionGuard {
 public:
  /// Take the guard before asking the coordinator. `skipped` must outlive it.
  TransactionGuard(const Partition& partition, protocol::ProducerId producer, TransactionVersion version,
                   const SkippedMarkers& skipped);

  /// Call this in the lane job that appends. Fails with old_producer_epoch or invalid_transaction_state if the
  /// transaction has ended. Fails with not_leader, which clients retry, if it cannot tell.
  protocol::Result<void> check(const Partition& partition, std::int16_t producer_epoch) const;

 private:
  bool has_new_marker(const ProducerEntry& entry) const;

  protocol::ProducerId producer_;
  TransactionVersion version_;
  const SkippedMarkers* skipped_;
  // As they were when the guard was taken.
  std::uint64_t skipped_count_;
  storage::LeaderEpoch leader_epoch_;
  storage::Offset high_watermark_;
  storage::Offset last_offset_{-1};
  std::optional<storage::Offset> transaction_first_;
};

/// Whether the remote log records the outcome of the producer's open transaction, which must then not be extended.
bool awaits_remote_marker(const Partition& partition, std::int64_t producer_id);

}  // namespace braid::broker

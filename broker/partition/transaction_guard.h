#pragma once

#include <cstdint>

#include "broker/partition/partition.h"

namespace braid::broker {

/// The protocols of KIP-890. In version 2 the broker adds partitions itself, and every transaction has its own epoch.
enum class TransactionVersion : std::uint8_t { kV1, kV2 };

/// Closes the race between verifying a write with the transaction coordinator and appending it (KIP-890). If the
/// transaction's marker arrived in between, the write would open a transaction that nobody ends.
class TransactionGuard {
 public:
  /// Take the guard before asking the coordinator.
  TransactionGuard(const Partition& partition, protocol::ProducerId producer, TransactionVersion version);

  /// Call this in the lane job that appends. Fails with not_leader if the leader epoch has changed, and with
  /// old_producer_epoch or invalid_transaction_state if the transaction has ended.
  protocol::Result<void> check(const Partition& partition, std::int16_t producer_epoch) const;

 private:
  protocol::ProducerId producer_;
  TransactionVersion version_;
  storage::LeaderEpoch leader_epoch_;
  std::uint32_t marker_count_ = 0;
};

}  // namespace braid::broker

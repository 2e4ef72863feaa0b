#pragma once

#include <cstdint>

#include "broker/partition/partition.h"

namespace braid::broker {

/// Closes the race between verifying a write with the transaction coordinator and appending it (KIP-890). If the
/// transaction's marker arrived in between, the write would open a transaction that nobody ends.
class TransactionGuard {
 public:
  /// Take the guard before asking the coordinator.
  TransactionGuard(const Partition& partition, protocol::ProducerId producer);

  /// Call this in the lane job that appends. Fails with old_producer_epoch, or with invalid_transaction_state if a
  /// marker or a leader change intervened.
  protocol::Result<void> check(const Partition& partition, std::int16_t producer_epoch) const;

 private:
  protocol::ProducerId producer_;
  storage::LeaderEpoch leader_epoch_;
  std::uint32_t marker_count_ = 0;
};

}  // namespace braid::broker

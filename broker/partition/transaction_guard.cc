#include "broker/partition/transaction_guard.h"

#include "broker/partition/partition_errc.h"
#include "broker/partition/producers/producer_entry.h"

namespace braid::broker {

TransactionGuard::TransactionGuard(const Partition& partition, protocol::ProducerId producer,
                                   TransactionVersion version)
    : producer_(producer), version_(version), leader_epoch_(partition.leader_epoch()) {
  if (const ProducerEntry* const entry = partition.producers().find(producer)) marker_count_ = entry->marker_count;
}

protocol::Result<void> TransactionGuard::check(const Partition& partition, std::int16_t producer_epoch) const {
  if (partition.leader_epoch() != leader_epoch_) return make_error_code(PartitionErrc::not_leader);
  const ProducerEntry* const entry = partition.producers().find(producer_);
  if (entry == nullptr) return protocol::ok();
  if (producer_epoch < entry->epoch) return make_error_code(PartitionErrc::old_producer_epoch);
  // In version 2, a marker with the epoch of the write belongs to the previous transaction.
  if (version_ == TransactionVersion::kV1 && entry->marker_count != marker_count_)
    return make_error_code(PartitionErrc::invalid_transaction_state);
  return protocol::ok();
}

}  // namespace braid::broker

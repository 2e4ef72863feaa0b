#include "broker/partition/transaction_guard.h"

#include <algorithm>
#include <cstddef>

#include "broker/partition/partition_errc.h"
#include "broker/partition/producers/producer_entry.h"
#include "broker/partition/remote/spanning_outcome.h"

namespace braid::broker {
namespace {

/// Markers are skipped in bursts, when a new coordinator repeats them. A write that waits for more of them is retried.
constexpr std::size_t kSkippedMarkersMax = 4096;

}  // namespace

void SkippedMarkers::add(const Partition& partition, protocol::ProducerId producer) {
  if (latest_.size() == kSkippedMarkersMax) latest_.pop_front();
  latest_.push_back({partition.topic().id, partition.place().index, producer});
  ++count_;
}

std::optional<bool> SkippedMarkers::contains(const Partition& partition, protocol::ProducerId producer,
                                             std::uint64_t since) const {
  if (count_ - since > latest_.size()) return std::nullopt;
  const Skipped wanted{partition.topic().id, partition.place().index, producer};
  return std::find(latest_.end() - static_cast<std::ptrdiff_t>(count_ - since), latest_.end(), wanted) != latest_.end();
}

TransactionGuard::TransactionGuard(const Partition& partition, protocol::ProducerId producer,
                                   TransactionVersion version, const SkippedMarkers& skipped)
    : producer_(producer),
      version_(version),
      skipped_(&skipped),
      skipped_count_(skipped.count()),
      leader_epoch_(partition.leader_epoch()),
      high_watermark_(partition.high_watermark()) {
  if (const ProducerEntry* const entry = partition.producers().find(producer)) {
    last_offset_ = entry->last_offset;
    transaction_first_ = entry->transaction_first;
  }
}

/// A marker that the first batch of the next transaction has followed goes unnoticed if no transaction was open. That
/// batch has then taken the sequence number of the guarded write.
bool TransactionGuard::has_new_marker(const ProducerEntry& entry) const {
  if (transaction_first_) return entry.transaction_first != transaction_first_;
  // A reload can bring back an expired producer, whose marker is old.
  return entry.ends_with_marker() && entry.last_offset != last_offset_ && entry.last_offset >= high_watermark_;
}

protocol::Result<void> TransactionGuard::check(const Partition& partition, std::int16_t producer_epoch) const {
  if (partition.leader_epoch() != leader_epoch_) return make_error_code(PartitionErrc::not_leader);
  const ProducerEntry* const entry = partition.producers().find(producer_);
  if (entry == nullptr && transaction_first_) return make_error_code(PartitionErrc::not_leader);
  if (entry == nullptr) return protocol::ok();
  if (producer_epoch < entry->epoch) return make_error_code(PartitionErrc::old_producer_epoch);
  // In version 2, a marker with the epoch of the write belongs to the previous transaction.
  if (version_ == TransactionVersion::kV2) return protocol::ok();
  const std::optional<bool> has_ended =
      has_new_marker(*entry) ? true : skipped_->contains(partition, producer_, skipped_count_);
  if (!has_ended) return make_error_code(PartitionErrc::not_leader);
  if (*has_ended) return make_error_code(PartitionErrc::invalid_transaction_state);
  return protocol::ok();
}

bool awaits_remote_marker(const Partition& partition, std::int64_t producer_id) {
  if (partition.remote() == nullptr) return false;
  const ProducerEntry* const entry = partition.producers().find(protocol::ProducerId{producer_id});
  return entry != nullptr && entry->transaction_first &&
         has_remote_outcome(partition.remote(), producer_id, *entry->transaction_first);
}

}  // namespace braid::broker

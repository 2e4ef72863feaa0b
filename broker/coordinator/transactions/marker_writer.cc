#include "broker/coordinator/transactions/marker_writer.h"

#include <algorithm>
#include <array>
#include <cstdint>
#include <functional>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "broker/logging/log.h"
#include "broker/metadata/mirror_records.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/partition_errc.h"
#include "broker/partition/producers/producer_entry.h"
#include "broker/partition/write_retry.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;
using protocol::Result;
using storage::StorageErrc;

enum class MarkerVerdict : std::uint8_t { kAppend, kSkip };

/// Fails if the marker comes too late (KIP-1228).
Result<MarkerVerdict> judge_marker(const MarkerWrite& markers, const ProducerEntry* entry) {
  if (entry == nullptr) return MarkerVerdict::kAppend;
  const protocol::EndTxnMarker& marker = markers.marker;
  const bool bumps_epoch = markers.version == TransactionVersion::kV2;
  const bool same_epoch = marker.producer_epoch == entry->epoch;
  const bool next_has_begun =
      bumps_epoch && same_epoch && entry->transaction_first && entry->epoch < std::numeric_limits<std::int16_t>::max();
  if (marker.producer_epoch < entry->epoch || next_has_begun) return make_error_code(PartitionErrc::old_producer_epoch);
  if (marker.coordinator_epoch < entry->coordinator_epoch && !markers.from_sole_coordinator)
    return make_error_code(PartitionErrc::old_coordinator_epoch);
  // In version 1, only the coordinator epoch in the log keeps a predecessor's late marker out of the next transaction.
  const bool fences_coordinator =
      !bumps_epoch && !markers.from_sole_coordinator && marker.coordinator_epoch > entry->coordinator_epoch;
  return same_epoch && entry->ends_with_marker() && !fences_coordinator ? MarkerVerdict::kSkip : MarkerVerdict::kAppend;
}

/// Ending a transaction raises the epoch by at most one. A commit from further on belongs to a later transaction, which
/// has no records here, so the open one hangs and must not be committed with it.
bool would_commit_hanging(const protocol::EndTxnMarker& marker, const ProducerEntry* entry) {
  return marker.type == protocol::ControlType::kCommit && entry != nullptr && entry->transaction_first &&
         marker.producer_epoch > entry->epoch + 1;
}

ErrorCode marker_error(const boost::system::error_code& error) {
  using enum PartitionErrc;
  static constexpr std::array kCodes = {
      std::pair(old_producer_epoch, ErrorCode::kInvalidProducerEpoch),
      std::pair(old_coordinator_epoch, ErrorCode::kTransactionCoordinatorFenced),
      std::pair(not_leader, ErrorCode::kNotLeaderOrFollower),
      std::pair(not_enough_replicas, ErrorCode::kNotEnoughReplicas),
      std::pair(not_enough_replicas_after_append, ErrorCode::kNotEnoughReplicasAfterAppend),
      std::pair(commit_timed_out, ErrorCode::kRequestTimedOut)};
  if (!error) return ErrorCode::kNone;
  for (const auto& [cause, code] : kCodes)
    if (error == make_error_code(cause)) return code;
  return error == make_error_code(StorageErrc::unknown_partition) ? ErrorCode::kUnknownTopicOrPartition
                                                                  : ErrorCode::kKafkaStorageError;
}

}  // namespace

Result<MarkerWriter::Pending> MarkerWriter::append(const MarkerWrite& markers, protocol::ByteView batch,
                                                   TransactionTarget& target) {
  const auto image = metadata_.image();
  const TopicImage* const topic = image->find(target.topic);
  Partition* const partition = topic == nullptr ? nullptr : registry_.find(topic->id, target.index);
  if (partition == nullptr) return make_error_code(StorageErrc::unknown_partition);
  TRY_DO(partition->check_writable(Acks::kAll));
  // No local transaction has records there, and a marker would take an offset that belongs to the source.
  if (is_read_only_mirror(*topic)) return Pending{&target, topic->id, partition->leader_epoch(), {}};
  const protocol::ProducerId producer{markers.marker.producer_id};
  const ProducerEntry* const entry = partition->producers().find(producer);
  TRY(const MarkerVerdict verdict, judge_marker(markers, entry));
  if (verdict == MarkerVerdict::kSkip) {
    skipped_.add(*partition, producer);
    return Pending{&target, topic->id, partition->leader_epoch(), partition->view().end};
  }
  protocol::EndTxnMarker marker = markers.marker;
  protocol::Bytes abort_batch;
  std::optional<storage::Offset> hanging_first;
  if (would_commit_hanging(marker, entry)) {
    marker.type = protocol::ControlType::kAbort;
    abort_batch = protocol::build_end_txn_batch(marker, lane_.clock().wall_now());
    batch = abort_batch;
    hanging_first = entry->transaction_first;
  }
  TRY(const storage::Appended appended,
      partition->store().append_internal(*partition, batch, lane_.clock().wall_now(), storage::Purpose::kEssential));
  if (hanging_first)
    log(LogLevel::kWarning, "transactions",
        "aborted a hanging transaction instead of committing it with a later one of its producer",
        {{"topic", topic->name},
         {"partition", std::to_string(target.index)},
         {"first_offset", std::to_string(hanging_first->value)},
         {"producer_id", std::to_string(producer.value)}});
  observer_(*partition, marker);
  return Pending{&target, topic->id, partition->leader_epoch(), appended.end};
}

bool MarkerWriter::try_append(const MarkerWrite& markers) {
  const protocol::Bytes batch = protocol::build_end_txn_batch(markers.marker, lane_.clock().wall_now());
  return std::ranges::all_of(markers.targets,
                             [&](TransactionTarget& target) { return append(markers, batch, target).has_value(); });
}

boost::asio::awaitable<void> MarkerWriter::write(std::span<const MarkerWrite> writes, protocol::Instant deadline) {
  const WriteRetryLimits limits{.deadline = deadline};
  std::vector<Pending> pending;
  for (const MarkerWrite& markers : writes) {
    const protocol::Bytes batch = protocol::build_end_txn_batch(markers.marker, lane_.clock().wall_now());
    for (TransactionTarget& target : markers.targets) {
      const auto append_marker = [&] {
        const Result<Pending> appended = append(markers, batch, target);
        if (appended.has_value()) pending.push_back(*appended);
        return appended.error();
      };
      const Result<void> written = co_await write_when_possible(lane_, std::cref(append_marker), limits);
      target.error = marker_error(written.error());
    }
  }
  co_await await_commit(pending, deadline);
}

boost::asio::awaitable<void> MarkerWriter::await_commit(std::span<const Pending> pending, protocol::Instant deadline) {
  StorePositions unsynced;
  for (const Pending& each : pending) {
    Partition* const partition = registry_.find(each.topic, each.target->index);
    if (partition == nullptr || partition->leader_epoch() != each.epoch) {
      each.target->error = ErrorCode::kNotLeaderOrFollower;
      continue;
    }
    HostedStore& store = partition->store();
    const storage::LogPosition appended = store.appended_end();
    const bool needs_fsync = commits_without_fsync(*partition);
    const Result<void> committed = co_await store.committed(*partition, each.end, deadline);
    each.target->error = marker_error(committed.error());
    if (needs_fsync && committed.has_value()) unsynced.add(store, appended);
  }
  // The coordinator is about to forget the transaction, so a lost marker would never be written again.
  const Result<void> synced = co_await unsynced.synced_unless_full(lane_, deadline);
  if (synced.has_value()) co_return;
  for (const Pending& each : pending)
    if (each.target->error == ErrorCode::kNone) each.target->error = ErrorCode::kKafkaStorageError;
}

}  // namespace braid::broker

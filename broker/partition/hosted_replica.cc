#include "broker/partition/hosted_replica.h"

#include <algorithm>
#include <string>

#include "broker/logging/log.h"
#include "broker/partition/hosted_store.h"
#include "broker/replication/machine/replicator.h"
#include "protocol/base/errc.h"
#include "storage/batches/gap_batch.h"
#include "storage/consumequeue/consume_queue_format.h"
#include "storage/errors.h"
#include "storage/segment/segment_format.h"

namespace braid::broker {
namespace {

using storage::EpochStart;
using storage::LogPosition;
using storage::Offset;

bool is_storable(EpochStart at) {
  return at.epoch.value >= 0 && at.start.value >= 0 && at.start.value <= storage::kQueueOffsetEnd;
}

storage::LeaderEpoch last_epoch_of(const storage::PartitionView& view) {
  return view.epochs.empty() ? storage::LeaderEpoch{-1} : view.epochs.back().epoch;
}

void log_dropped_records(LogLevel level, const char* message, const Partition& partition, Offset from, Offset to) {
  log(level, "replication", message,
      {{"topic", partition.topic().name},
       {"partition", std::to_string(partition.place().index)},
       {"old_end_offset", std::to_string(from.value)},
       {"new_end_offset", std::to_string(to.value)}});
}

}  // namespace

bool is_intact(const ReplicaBatch& batch) {
  const auto summary = storage::summarize_batch(batch.bytes);
  if (!summary || summary->bytes != std::ssize(batch.bytes) || !is_storable({batch.epoch, batch.end})) return false;
  return summary->end.value - summary->base.value == batch.end.value - batch.base.value &&
         (batch.crc_verified || protocol::RecordBatch(batch.bytes).crc_matches());
}

HostedReplica::HostedReplica(PartitionRegistry& registry, Partition& hosted, Replicator& replicator)
    : registry_(registry), partition_(hosted), replicator_(replicator) {
  partition_.replica_ = this;
}

std::optional<Offset> HostedReplica::follower_end(BrokerId follower) const {
  return replicator_.follower_end(key(), follower);
}

std::int64_t HostedReplica::lag() const { return replicator_.lag(key()); }

void HostedReplica::request_purge(Offset end) { replicator_.request_purge(key(), end); }

void HostedReplica::set_state(const PartitionState& state, BrokerId self) {
  partition_.status_.has_other_replicas = state.replicas.size() > 1;
  adding_ = state.adding;
  being_added_ = is_adding(self);
  recovering_ = has_broker(state.recovering, self);
}

void HostedReplica::set_duty(const ReplicaDuty& duty) {
  duty_ = duty;
  publish_status();
}

void HostedReplica::publish_status() {
  const ReplicaRole as_leader = duty_.writable ? ReplicaRole::kLeader : ReplicaRole::kReadOnlyLeader;
  registry_.set_status(partition_, {.role = duty_.leads ? as_leader : ReplicaRole::kFollower,
                                    .has_other_replicas = partition_.has_other_replicas(),
                                    .has_enough_replicas = duty_.enough_replicas,
                                    .high_watermark_is_known = partition_.high_watermark() >= duty_.epoch_start,
                                    .replicates_synchronously = duty_.mode != ReplicationMode::kAsync,
                                    .requires_fsync = duty_.fsync,
                                    .epoch = std::max(duty_.leader_epoch, partition_.leader_epoch())});
}

void HostedReplica::set_watermarks(const ReplicaWatermarks& changed) {
  watermarks_ = changed;
  const Offset before = partition_.high_watermark();
  if (changed.high_watermark <= before) return;  // it falls only with the log end
  const Offset end = partition_.view().end;
  std::size_t bytes = uncommitted_bytes_;
  if (changed.high_watermark < end)
    bytes = bytes / static_cast<std::size_t>(end.value - before.value) *
            static_cast<std::size_t>(changed.high_watermark.value - before.value);
  uncommitted_bytes_ -= bytes;
  partition_.raise_high_watermark(std::min(changed.high_watermark, end), bytes);
  if (!partition_.status().high_watermark_is_known) publish_status();
}

bool HostedReplica::may_continue_at(EpochStart next) const {
  const storage::PartitionView view = partition_.view();
  return is_storable(next) && next.start >= view.end && next.epoch >= last_epoch_of(view);
}

// The indexer fills in the tag hashes, so a follower never decompresses a batch before it acknowledges it.
storage::Batch HostedReplica::to_stored(protocol::ByteView bytes, storage::LeaderEpoch epoch, bool fsync) const {
  return {.bytes = bytes,
          .epoch = epoch,
          .tag_hashes = {},
          .durability = fsync ? storage::Durability::kSynced : partition_.settings().durability,
          .now = lane_.clock().wall_now(),
          .segments = partition_.settings().segments};
}

HostedReplica::Change HostedReplica::append(const ReplicaBatch& batch, bool fsync) {
  if (!may_continue_at({batch.epoch, batch.base}) || !is_intact(batch))
    return make_error_code(protocol::Errc::malformed);
  // A leader with space accepts commits without end, so a follower gives them only their part of the reserve.
  const std::string& topic = partition_.topic().name;
  const bool is_coordinated = topic == "__consumer_offsets" || topic == "__transaction_state" ||
                              topic == "__share_group_state" || topic == "__schedule_state";
  storage::Purpose purpose = is_coordinated ? storage::Purpose::kCommit : storage::Purpose::kReplicate;
  if (protocol::RecordBatch(batch.bytes).control()) purpose = storage::Purpose::kEssential;
  storage::Batch stored = to_stored(batch.bytes, batch.epoch, fsync);
  stored.loan = batch.loan;
  TRY(const storage::Appended appended, partition_.store().append_replicated(partition_, batch.base, stored, purpose));
  add_uncommitted(batch.bytes.size());
  return appended.end_position;
}

HostedReplica::Change HostedReplica::advance(EpochStart next) {
  if (!may_continue_at(next)) return make_error_code(protocol::Errc::malformed);
  const storage::PartitionId stored = partition_.place().stored;
  const storage::GapBatch expired = storage::make_gap_batch(1, 0);
  TRY(const LogPosition position,
      partition_.store().log().skip_to(stored, next.start, to_stored(expired, next.epoch, true),
                                       storage::Purpose::kEssential));
  if (next.epoch == last_epoch_of(partition_.view())) return position;
  return partition_.store().log().start_epoch(stored, next.epoch);
}

HostedReplica::Change HostedReplica::truncate(EpochStart next) {
  if (!is_storable(next)) return make_error_code(protocol::Errc::malformed);
  const Offset before = partition_.view().end;
  const Change truncated = partition_.store().log().truncate(partition_.place().stored, next.start, next.epoch);
  // The damage of a recovering replica has usually been reported already.
  if (truncated.error() == make_error_code(storage::StorageErrc::corrupt) && !recovering_)
    partition_.store().report_read_error(partition_, next.start, truncated.error());
  if (truncated.has_error()) return truncated;
  const Offset end = partition_.view().end;
  if (next.start < partition_.high_watermark()) {
    log_dropped_records(LogLevel::kWarning, "truncated the log below its high watermark", partition_, before,
                        next.start);
  } else if (next.start < before) {
    log_dropped_records(LogLevel::kInfo, "truncated records that the leader does not have", partition_, before,
                        next.start);
  }
  partition_.high_watermark_ = std::min(partition_.high_watermark_, end);
  partition_.store().producer_keeper().truncated(partition_, lane_.ages());
  partition_.changed();
  return truncated;
}

HostedReplica::Change HostedReplica::reset(EpochStart next) {
  if (!is_storable(next)) return make_error_code(protocol::Errc::malformed);
  const Offset before = partition_.view().end;
  TRY(const LogPosition position, partition_.store().log().reset(partition_.place().stored, next.start, next.epoch));
  if (before.value > 0)
    log_dropped_records(LogLevel::kInfo, "discarded the log to copy it from the leader's log start", partition_, before,
                        next.start);
  partition_.high_watermark_ = next.start;
  uncommitted_bytes_ = 0;
  partition_.store().producer_keeper().reset(partition_, {});
  partition_.changed();
  return position;
}

// A follower derives all other producers from the batches that it copies.
protocol::Bytes HostedReplica::producer_snapshot() const {
  return partition_.producers().encode_below(partition_.view().start);
}

HostedReplica::Change HostedReplica::install_producers(protocol::ByteView snapshot) {
  partition_.store().producer_keeper().merge(partition_, snapshot);
  return LogPosition{0};
}

}  // namespace braid::broker

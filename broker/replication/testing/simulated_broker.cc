#include "broker/replication/testing/simulated_broker.h"

#include <algorithm>
#include <chrono>
#include <cstring>
#include <span>
#include <utility>

#include "broker/replication/protocol/stream_codec.h"
#include "protocol/base/check.h"
#include "protocol/wire/frame.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

using Operation = LogOperation::Kind;

ReplicaKey key_of(std::size_t partition) { return {.index = static_cast<std::int32_t>(partition)}; }
std::size_t partition_of(const ReplicaKey& key) { return static_cast<std::size_t>(key.index); }

ReplicaBatch borrow(const SimulatedBatch& batch) {
  return {.base = batch.base, .end = batch.end, .bytes = std::as_bytes(std::span(&batch.content, 1))};
}

}  // namespace

void SimulatedBroker::start() {
  BrokerStatus& registration = world_.metadata.emplace_back(world_.metadata.back()).brokers[id_];
  const bool new_store = last_exit_ == Exit::kDiskLoss || (last_exit_ == Exit::kRestore && !backup_is_of_last_run());
  registration.epoch = epoch_ = std::ssize(world_.metadata);
  if (last_exit_ != Exit::kClean) registration.crash_epoch = epoch_;
  if (new_store) registration.store_epoch = epoch_;
  registration.alive = true;
  registration.stopping = registration.disk_full = registration.isolated = registration.impaired = false;

  ReplicaLogs& logs = *this;
  ReplicatorHost& host = *this;
  const BrokerStatuses& brokers = *this;
  replicator_.emplace(id_, epoch_, logs, files_, host, brokers);
  reconfigure();
  report_progress();
  apply_metadata(world_.metadata.size() - 1);
}

void SimulatedBroker::exit(Exit how) {
  const SimulatedDisk::Version& safe = how == Exit::kKill ? disk_.written() : disk_.synced();
  storage::LogPosition kept = disk_.current().position;
  if (how != Exit::kClean)
    kept.value =
        world_.random.percent(50) ? safe.position.value : world_.random.between(safe.position.value, kept.value);
  advance_disk(kept, kept);
  disk_.drop_unsynced();
  files_.end_process();
  if (how >= Exit::kDiskLoss) kept_ends_ = {};
  if (how == Exit::kDiskLoss) {
    disk_ = {};
    files_.durable() = {};
  }
  if (how == Exit::kRestore) {
    disk_ = backup_->disk;
    disk_.drop_unsynced();
    files_.durable() = backup_->copies;
    damaged_at_ = backup_->damaged_at;
    saved_watermarks_ = backup_->saved_watermarks;
  }

  last_exit_ = how;
  replicator_.reset();
  replicas_ = {};
  reads_.clear();
  membership_ = {};
  written_at_ = synced_at_ = applied_at_ = probed_at_ = stalled_since_ = std::nullopt;
  is_probing_ = false;
  sync_requested_ = compacted_at_ = write_end_ = {};
  for (std::size_t partition = 0; partition < kSimulatedPartitions; ++partition)
    if (damaged_at_[partition] >= log(partition).end) damaged_at_[partition].reset();
  for (SimulatedLink& link : world_.links[id_].values) link.open = false;
}

void SimulatedBroker::connect(const SimulatedBroker& peer) {
  SimulatedLink& link = world_.links[id_][peer.id_];
  link.frames.clear();
  link.size_bytes = 0;
  link.open = true;
  replicator_->connected(peer.id_, peer.epoch_);
  flush_at_ = world_.now;
}

void SimulatedBroker::disconnect(BrokerId peer) {
  if (std::exchange(world_.links[id_][peer].open, false)) replicator_->disconnected(peer);
  flush_at_ = world_.now;
}

void SimulatedBroker::damage(std::size_t partition) {
  const SimulatedLog& damaged = log(partition);
  if (damaged.start < damaged.end && !is_damaged(partition))
    damaged_at_[partition] = storage::Offset{world_.random.between(damaged.start.value, damaged.end.value - 1)};
}

void SimulatedBroker::step(bool reaches_etcd) {
  SeededRandom& random = world_.random;
  const std::size_t newest = world_.metadata.size() - 1;
  if (version_ < newest && world_.now >= stalls_.metadata && random.percent(60) && completes(applied_at_))
    apply_metadata(world_.now < slowness_.until ? newest : random.between(version_ + 1, newest));
  report_membership({membership_.metadata_version, !reaches_etcd, true});
  step_disk();
  step_watchdog();
  note_kept_ends();
  if (files_.step(*replicator_)) flush_at_ = world_.now;
  if (random.percent(10)) save_watermarks();
  if (world_.has_faults && random.between(0, 150) == 0)
    backup_ = {disk_, files_.durable(), damaged_at_, saved_watermarks_, epoch_};
  for (BrokerId peer = 0; peer < world_.broker_count; ++peer) receive_from(peer);
  if (!reads_.empty() && random.percent(70)) finish_read();
  for (std::size_t partition = 0; partition < kSimulatedPartitions; ++partition) {
    if (!replicas_[partition].assigned) continue;
    serve_clients(partition);
    if (random.percent(world_.has_retention ? 3 : 8)) clean(partition);
  }
  // Only after an event or when asked to, so that a forgotten timer shows as a lack of progress.
  if (world_.now >= flush_at_) flush_at_ = replicator_->flush(world_.now);
  world_.checkers.front().insist(health().freshness != Freshness::kOutdated || version_ < newest,
                                 "a broker took the newest metadata for outdated");
  if (replicator_->has_proposals()) submit_proposals();
}

void SimulatedBroker::report_membership(const MembershipReport& membership) {
  if (std::exchange(membership_, membership) == membership) return;
  replicator_->report_membership(membership);
  flush_at_ = world_.now;
}

void SimulatedBroker::save_watermarks() {
  for (std::size_t partition = 0; partition < kSimulatedPartitions; ++partition) {
    const storage::Offset offset = watermarks(partition).high_watermark;
    saved_watermarks_[partition] = {};
    if (offset > log(partition).start)
      saved_watermarks_[partition] = {offset, log(partition).view().epoch_at(storage::Offset{offset.value - 1})};
  }
}

storage::Offset SimulatedBroker::load_watermark(std::size_t partition) const {
  const SavedWatermark& saved = saved_watermarks_[partition];
  return log(partition).has_record_before(saved.offset, saved.epoch) ? saved.offset : storage::Offset{};
}

void SimulatedBroker::note_open(const StreamOpen& open) {
  const std::size_t partition = partition_of(open.session.key);
  if (open.session.leader_epoch != world_.metadata[version_].partitions[partition].leader_epoch) return;
  const storage::Offset last{watermarks(partition).high_watermark.value - 1};
  const ReplicaLogView leader{open.start, open.end, open.epochs};
  replicas_[partition].leader_lacks_committed =
      last >= std::max(leader.start, log(partition).start) &&
      (last >= leader.end || leader.epoch_at(last) != log(partition).view().epoch_at(last));
}

void SimulatedBroker::check_discard(std::size_t partition) {
  if (replicas_[partition].lacked_space && world_.metadata[version_].partitions[partition].isr.size() > 1)
    kept_ends_[partition] = {};
  const bool loss_is_known = world_.metadata[version_].lossy_epochs[partition] > log(partition).epochs.last();
  const bool leader_lacks_committed = std::exchange(replicas_[partition].leader_lacks_committed, false);
  world_.checkers[partition].insist(!leader_lacks_committed || loss_is_known,
                                    "a follower silently dropped committed records that its leader lacks");
  world_.checkers[partition].insist(
      !leader_lacks_committed || files_.set_aside_epoch(partition) == log(partition).epochs.last(),
      "a follower dropped committed records without setting them aside");
}

/// What counts is the newest metadata, which this broker may not have seen.
void SimulatedBroker::check_producer_loss(std::size_t partition) {
  if (world_.metadata[version_].partitions[partition].leader == id_) return;  // it restarts at the remote end
  const PartitionState& state = world_.metadata.back().partitions[partition];
  const bool is_new = has_broker(state.adding, id_) && !has_broker(state.isr, id_) && !has_broker(state.eligible, id_);
  world_.checkers[partition].insist(has_broker(state.recovering, id_) || is_new || !has_broker(state.replicas, id_),
                                    "a replica that may be elected dropped its producer state");
}

void SimulatedBroker::note_kept_ends() {
  if (disk_.synced().position != disk_.current().position) return;
  for (std::size_t partition = 0; partition < kSimulatedPartitions; ++partition) {
    const storage::Offset held = std::min(watermarks(partition).high_watermark, log(partition).end);
    kept_ends_[partition] = std::max(kept_ends_[partition], held);
  }
}

/// If the other replicas lose their disks, this vote is all that is left. Only an earlier loss excuses a lower one.
void SimulatedBroker::check_vote(const ReplicaProposal& proposal) {
  const std::size_t partition = partition_of(proposal.key);
  SafetyChecker& checker = world_.checkers[partition];
  checker.insist(proposal.vote.end_offset >= kept_ends_[partition].value || checker.had_rollback() ||
                     world_.metadata.back().lossy_epochs[partition].has_value(),
                 "a replica gave up committed records before it had their new copies");
}

void SimulatedBroker::apply_metadata(std::size_t version) {
  version_ = version;
  report_membership({static_cast<std::int64_t>(version), membership_.lease_may_have_expired, true});
  for (std::size_t partition = 0; partition < kSimulatedPartitions; ++partition) {
    const PartitionState& state = world_.metadata[version].partitions[partition];
    if (has_broker(state.replicas, id_)) {
      replicas_[partition].assigned = true;
      replicator_->update(key_of(partition), state, load_watermark(partition),
                          world_.metadata[version].lossy_epochs[partition].value_or(storage::LeaderEpoch{-1}));
    } else if (replicas_[partition].assigned || log(partition).end.value > 0 || files_.is_installing(partition)) {
      replicator_->remove(key_of(partition));
      kept_ends_[partition] = {};
      replicas_[partition] = {};
      submit({Operation::kRemove, partition});
    }
  }
}

void SimulatedBroker::receive_from(BrokerId peer) {
  SimulatedLink& link = world_.links[peer][id_];
  if (!world_.links[id_][peer].open || world_.now < link.cut_until) return;
  for (; !link.frames.empty() && world_.random.percent(90); link.frames.pop_front()) {
    const auto message = decode_stream_message(std::span(link.frames.front()).subspan(protocol::kFramePrefixBytes));
    protocol::check(message.has_value(), "every message that a broker sends is valid");
    flush_at_ = world_.now;
    if (const auto* const open = std::get_if<StreamOpen>(&*message)) note_open(*open);
    if (!replicator_->receive(peer, *message)) return;
    link.size_bytes -= link.frames.front().size();
  }
  if (!link.open && world_.random.percent(10)) disconnect(peer);
}

void SimulatedBroker::finish_read() {
  const Read read = std::move(reads_.front());
  reads_.pop_front();
  std::vector<CatchUpBatches> results(read.ranges.size());
  std::size_t bytes = 0;
  for (std::size_t i = 0; i < results.size(); ++i) {
    const CatchUpRange& range = read.ranges[i];
    const SimulatedLog& source = disk_.written().logs[partition_of(range.key)];
    if (range.from < source.start || (world_.has_faults && world_.random.percent(1))) continue;
    results[i].complete = true;
    for (const SimulatedBatch& batch : source.from(range.from)) {
      if (batch.base >= range.end) break;
      results[i].complete = bytes < read.bytes_max;
      if (!results[i].complete) break;
      bytes += results[i].batches.emplace_back(borrow(batch)).bytes.size();
    }
  }
  replicator_->read_finished(read.id, results);
  flush_at_ = world_.now;
}

void SimulatedBroker::serve_clients(std::size_t partition) {
  Replica& replica = replicas_[partition];
  SafetyChecker& checker = world_.checkers[partition];
  const storage::LogPosition durable = (replica.duty.fsync ? disk_.synced() : disk_.written()).position;
  for (auto& waiting = replica.async_requests; !waiting.empty() && waiting.front().first <= durable;
       waiting.pop_front())
    checker.acknowledged_by_leader_alone(waiting.front().second, replica.duty.leader_epoch);
  if (!replica.duty.writable || !world_.has_clients || is_full() || !world_.random.percent(partition == 0 ? 50 : 5))
    return;

  const storage::Offset base = log(partition).end;
  const SimulatedBatch batch{base, storage::Offset{base.value + world_.random.between(1, 3)},
                             random_content(partition)};
  const storage::LogPosition position =
      submit({Operation::kAppend, partition, {replica.duty.leader_epoch, base}, batch});
  if (replica.duty.fsync) sync();
  if (replica.duty.mode == ReplicationMode::kAsync) replica.async_requests.emplace_back(position, batch);
  replicator_->appended(key_of(partition), borrow(batch), in_log_of(partition, position));
  flush_at_ = world_.now;
}

BatchContent SimulatedBroker::random_content(std::size_t partition) {
  SeededRandom& random = world_.random;
  BatchContent content{world_.checkers[partition].new_batch_id(), random.between<std::uint16_t>(0, kSimulatedKeys - 1)};
  if (random.percent(25)) content.kind = BatchContent::Kind::kTombstone;
  if (random.percent(70)) return content;
  content.producer = random.between<std::uint8_t>(1, kSimulatedProducers);
  if (random.percent(50))
    content.kind = random.percent(50) ? BatchContent::Kind::kCommitMarker : BatchContent::Kind::kAbortMarker;
  return content;
}

void SimulatedBroker::clean(std::size_t partition) {
  if (!world_.has_clients || files_.is_installing(partition)) return;
  flush_at_ = world_.now;
  const bool overlooks_damage = world_.has_faults && !world_.has_retention && world_.random.percent(95);
  if (is_damaged(partition) && !overlooks_damage) replicator_->damaged(key_of(partition), *damaged_at_[partition]);
  const storage::Offset high_watermark = watermarks(partition).high_watermark;
  if (!world_.has_faults || world_.is_tiered || high_watermark <= log(partition).start) return;
  storage::Offset offset{world_.random.between(log(partition).start.value + 1, high_watermark.value)};
  if (world_.random.percent(world_.has_retention ? 25 : 80)) offset = high_watermark;
  if (replicas_[partition].duty.writable && world_.has_retention && world_.random.percent(40)) {
    if (rewrites_records(key_of(partition))) world_.checkers[partition].leader_trimmed(offset, high_watermark);
    submit({Operation::kTrim, partition, {{}, offset}});
    replicator_->trimmed(key_of(partition));
  } else if (!is_damaged(partition)) {
    compact_log(partition, offset);
  }
}

void SimulatedBroker::trim_locally(std::size_t partition, storage::Offset start) {
  if (!replicas_[partition].assigned || files_.is_installing(partition) || start <= log(partition).start) return;
  submit({Operation::kTrim, partition, {{}, start}});
  replicator_->trimmed(key_of(partition));
  flush_at_ = world_.now;
}

void SimulatedBroker::compact_log(std::size_t partition, storage::Offset end) {
  if (disk_.written().position < compacted_at_) return;  // reads see one pass before the next one begins
  replicator_->request_purge(key_of(partition), end);
  const CompactionPass pass{end, watermarks(partition).purge_limit};
  for (const std::uint32_t id : compact(log(partition).batches, log(partition).compacted_end, pass).removed_ids)
    world_.checkers[partition].note_compacted(id);
  compacted_at_ = submit({.kind = Operation::kCompact, .partition = partition, .pass = pass});
}

void SimulatedBroker::submit_proposals() {
  for (ReplicaProposal& proposal : replicator_->take_proposals(1)) {
    ++world_.work_count;
    if (proposal.kind == ReplicaProposal::Kind::kVote) check_vote(proposal);
    if (world_.has_faults && world_.random.percent(3)) continue;
    const int delay_ms_max = world_.has_faults && world_.random.percent(15) ? 2000 : 40;
    const std::chrono::milliseconds delay{world_.random.between(0, delay_ms_max)};
    world_.proposals.emplace(world_.now + delay, std::move(proposal));
  }
}

storage::LogPosition SimulatedBroker::submit(const LogOperation& operation) {
  const storage::LogPosition position = disk_.submit(operation);
  std::optional<storage::Offset>& damaged_at = damaged_at_[operation.partition];
  if (damaged_at < log(operation.partition).start || damaged_at >= log(operation.partition).end) damaged_at.reset();
  return position;
}

ReplicaLogs::Change SimulatedBroker::try_submit(const LogOperation& operation) {
  if (operation.kind == Operation::kAppend && is_full()) return make_error_code(storage::StorageErrc::disk_full);
  if (operation.kind == Operation::kAppend && world_.now < stalls_.buffers[operation.partition])
    return make_error_code(storage::StorageErrc::not_yet);
  if (!world_.has_faults || !world_.random.percent(2)) return in_log_of(operation.partition, submit(operation));
  return make_error_code(world_.random.percent(90) ? storage::StorageErrc::not_yet : storage::StorageErrc::disk_full);
}

ReplicaLogView SimulatedBroker::view(const ReplicaKey& key) const {
  ++world_.work_count;
  const RemotePartition& remote = world_.metadata[version_].remote[partition_of(key)];
  ReplicaLogView local = log(partition_of(key)).view();
  local.is_compacted = !world_.is_tiered;
  local.remote_end = remote.end;
  local.remote_epoch = remote.last_epoch;
  return local;
}

ReplicaLogs::Change SimulatedBroker::append(const ReplicaKey& key, const ReplicaBatch& batch, bool fsync) {
  SimulatedBatch copy{batch.base, batch.end};
  std::memcpy(&copy.content, batch.bytes.data(), sizeof copy.content);
  Change change = try_submit({Operation::kAppend, partition_of(key), {batch.epoch, batch.base}, copy});
  if (fsync) sync();
  return change;
}

ReplicaLogs::Change SimulatedBroker::advance(const ReplicaKey& key, storage::EpochStart next) {
  return try_submit({Operation::kAdvance, partition_of(key), next});
}

ReplicaLogs::Change SimulatedBroker::truncate(const ReplicaKey& key, storage::EpochStart next) {
  check_discard(partition_of(key));
  if (next.start < watermarks(partition_of(key)).high_watermark && log(partition_of(key)).start.value > 0)
    check_producer_loss(partition_of(key));
  return try_submit({Operation::kTruncate, partition_of(key), next});
}

ReplicaLogs::Change SimulatedBroker::reset(const ReplicaKey& key, storage::EpochStart next) {
  check_discard(partition_of(key));
  check_producer_loss(partition_of(key));
  const SimulatedLog& old = log(partition_of(key));
  if (old.start == old.end) kept_ends_[partition_of(key)] = {};  // it has no record to give up
  // The leader has deleted all its records. Only in a log that is rewritten do they still stand for later ones.
  const bool is_recovering = has_broker(world_.metadata[version_].partitions[partition_of(key)].recovering, id_);
  if (next.start > old.end && !(is_recovering && rewrites_records(key))) kept_ends_[partition_of(key)] = {};
  const bool is_inside = next.start >= old.start && next.start <= old.end;
  TRY_DO(try_submit({is_inside ? Operation::kTrim : Operation::kRemove, partition_of(key), next}));
  // A crash may separate the two.
  return in_log_of(partition_of(key), submit({Operation::kReset, partition_of(key), next}));
}

ReplicaLogs::Change SimulatedBroker::trim(const ReplicaKey& key, storage::Offset start) {
  world_.checkers[partition_of(key)].follower_trimmed(start, log(partition_of(key)));
  return try_submit({Operation::kTrim, partition_of(key), {{}, start}});
}

protocol::Bytes SimulatedBroker::producer_snapshot(const ReplicaKey& key) {
  const protocol::ByteView end = std::as_bytes(std::span(&log(partition_of(key)).end, 1));
  return {end.begin(), end.end()};
}

ReplicaLogs::Change SimulatedBroker::install_producers(const ReplicaKey& key, protocol::ByteView snapshot) {
  world_.checkers[partition_of(key)].require(std::ranges::equal(snapshot, producer_snapshot(key)),
                                             "a producer snapshot is not as of the follower's log end");
  return try_submit({Operation::kInstallProducers, partition_of(key)});
}

storage::LogPosition SimulatedBroker::sync() { return sync_requested_ = disk_.current().position; }

void SimulatedBroker::start_read(std::uint64_t read_id, std::vector<CatchUpRange> ranges, std::size_t bytes_max) {
  reads_.push_back({read_id, std::move(ranges), bytes_max});
}

void SimulatedBroker::send(BrokerId peer, const StreamMessage& message) {
  SimulatedLink& link = world_.links[id_][peer];
  protocol::check(link.open, "messages are sent on open streams only");
  world_.checkers.front().insist(!std::holds_alternative<StreamAppend>(message) || !status(peer).disk_full,
                                 "a batch was sent to a full disk");
  world_.checkers.front().insist(
      message.index() < StreamMessage(StreamStatus{}).index() || has_feature(FeatureLevel::kPartialFailures),
      "a message was sent below its feature level");
  if (!std::holds_alternative<StreamHeartbeat>(message) && !std::holds_alternative<StreamStatus>(message))
    ++world_.work_count;
  encode_stream_frame(message, link.frames.emplace_back(stream_frame_bytes(message)));
  link.size_bytes += link.frames.back().size();
}

void SimulatedBroker::close(BrokerId peer, std::string_view /*reason*/) { world_.links[id_][peer].open = false; }

ThrottledSides SimulatedBroker::throttled(const ReplicaKey& key, BrokerId follower) const {
  return {.leader = key.index == id_, .follower = key.index == follower};
}

void SimulatedBroker::role_changed(const ReplicaKey& key, const ReplicaDuty& duty) {
  const std::size_t partition = partition_of(key);
  Replica& replica = replicas_[partition];
  if (duty.leader_epoch != replica.duty.leader_epoch || !duty.leads) replica.async_requests.clear();
  replica.duty = duty;
  if (!duty.writable) return;
  world_.checkers[partition].became_leader(log(partition), duty.leader_epoch, epoch_);
  if (!log(partition).lacks_producers && !log(partition).has_gap) return;
  // After a loss, the winner's producer state becomes the partition's, whatever it has skipped.
  const bool follows_loss =
      world_.metadata[version_].lossy_epochs[partition].has_value() || world_.checkers[partition].had_rollback();
  world_.checkers[partition].require(follows_loss || !log(partition).lacks_producers,
                                     "a replica leads without producer state");
  if (follows_loss) submit({Operation::kInstallProducers, partition});
}

void SimulatedBroker::watermarks_changed(const ReplicaKey& key, const ReplicaWatermarks& watermarks) {
  const std::size_t partition = partition_of(key);
  SafetyChecker& checker = world_.checkers[partition];
  const storage::Offset old = std::exchange(replicas_[partition].watermarks, watermarks).high_watermark;
  const PartitionState& state = world_.metadata[version_].partitions[partition];
  if (replicas_[partition].duty.leads) checker.committed(log(partition), state, watermarks);
  checker.exposed(log(partition), old, watermarks.high_watermark);
  checker.require(watermarks.high_watermark <= std::max(disk_.written().logs[partition].end, log(partition).start),
                  "a high watermark passed records that cannot be read yet");
  // A copy whose installation is resumed after a restart may start below the old log, of which nothing was readable.
  const bool exposed_records =
      std::exchange(replicas_[partition].exposes_records, watermarks.high_watermark > log(partition).start);
  checker.require(watermarks.high_watermark >= old || has_broker(state.recovering, id_) ||
                      log(partition).batches.empty() || !exposed_records,
                  "a high watermark fell");
}

}  // namespace braid::broker

#include "broker/replication/testing/simulated_tiering.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "broker/tiering/rules/limits.h"

namespace braid::broker {
namespace {

/// An object of the smallest size then has a few batches.
constexpr std::int64_t kSimulatedBytesPerOffset = kUploadObjectBytesMin / 4;

std::int64_t simulated_bytes(storage::Offset begin, storage::Offset end) {
  return (end.value - begin.value) * kSimulatedBytesPerOffset;
}

}  // namespace

SimulatedTiering::SimulatedTiering(SimulatedCluster& cluster)
    : cluster_(cluster),
      settings_{.upload_bytes = random_.between(1, 20) * kSimulatedBytesPerOffset,
                .upload_ms = random_.between(0, 800)} {
  if (random_.percent(50)) retention_.limits.bytes = random_.between(0, 300) * kSimulatedBytesPerOffset;
  if (random_.percent(30)) retention_.limits.ms = random_.between(0, 10'000);
}

std::int64_t SimulatedTiering::now_ms() const { return world_.now.time_since_epoch() / std::chrono::milliseconds(1); }

const RemotePartition& SimulatedTiering::known_state(const SimulatedBroker& broker, std::size_t partition) const {
  return world_.metadata[broker.version()].remote[partition];
}

void SimulatedTiering::step() {
  bucket_.step();
  if (!late_sweeps_.empty() && random_.percent(2)) {
    static_cast<void>(sweep(late_sweeps_.back().first, late_sweeps_.back().second));
    late_sweeps_.pop_back();
  }
  for (std::size_t partition = 0; partition < kSimulatedPartitions; ++partition) {
    for (SimulatedBroker& broker : cluster_.brokers)
      if (broker.is_responsive()) step_replica(broker, partition);
    if (random_.percent(3)) bucket_.check_remote_log(partition);
  }
}

void SimulatedTiering::step_replica(SimulatedBroker& broker, std::size_t partition) {
  const ReplicaDuty& duty = broker.duty(partition);
  const RemotePartition& state = known_state(broker, partition);
  const SimulatedLog& log = broker.log(partition);
  const storage::Offset high_watermark = std::min(broker.watermarks(partition).high_watermark, log.end);
  std::optional<Leader>& leader = leaders_[broker.id()][partition];
  if (leader && (!duty.writable || leader->epoch != duty.leader_epoch || leader->process != broker.epoch())) {
    if (leader->sweep) late_sweeps_.emplace_back(partition, *leader->sweep);
    leader.reset();
  }
  // A follower deletes records on its own only if its disk is nearly full.
  const storage::Offset deletable = std::min(high_watermark, local_deletion_end(&state, settings_));
  if (world_.has_faults && deletable > log.start && random_.between(0, duty.writable ? 20 : 400) == 0)
    broker.trim_locally(partition, storage::Offset{random_.between(log.start.value, deletable.value)});
  if (!duty.writable) return;

  if (!leader || random_.percent(10)) bucket_.check_replica(partition, log, state, log.end);
  if (!leader) {
    const Backoff backoff(std::chrono::milliseconds(20), std::chrono::milliseconds(300));
    leader.emplace(Leader{broker.epoch(), duty.leader_epoch, TieringMachine(backoff)});
    const auto writer = static_cast<WriterId>(broker.epoch()) + kRestoreWriter;
    writers_.put(std::make_shared<const RemoteWriter>(RemoteWriter{writer, broker.id()}));
  }
  if (world_.has_faults && random_.between(0, 150) == 0 && may_commit(broker, partition, *leader)) {  // DeleteRecords
    const storage::Offset start{random_.between<std::int64_t>(0, high_watermark.value)};
    set_state(partition, with_start(cluster_.metadata().remote[partition], start));
  }
  if (leader->update && random_.percent(40)) update(broker, partition, *leader);
  if (leader->sweep && random_.percent(20)) {
    const ObjectResult<SweepResult> swept = sweep(partition, *std::exchange(leader->sweep, std::nullopt));
    if (swept.has_value() && swept->suspects.empty()) {
      leader->machine.swept(swept->range, 0, now_ms());
    } else {
      leader->machine.failed(now_ms());
    }
  }
  if (leader->machine.awaits_commit() && random_.percent(40)) commit(broker, partition, *leader);
  observe(broker, partition, *leader);
}

void SimulatedTiering::observe(const SimulatedBroker& broker, std::size_t partition, Leader& leader) {
  const SimulatedLog& log = broker.log(partition);
  const RemotePartition& state = known_state(broker, partition);
  // A high watermark that a log start has raised may lie inside a batch.
  const std::span<const SimulatedBatch> unstable = log.from(broker.watermarks(partition).high_watermark);
  const TieringFacts facts{.remote = state,
                           .settings = settings_,
                           .retention = retention_,
                           .local_start = log.start,
                           .stable_end = unstable.empty() ? log.end : unstable.front().base,
                           .end = log.end,
                           .appended_bytes = simulated_bytes({}, log.end),
                           .now_ms = now_ms()};
  leader.due = leader.machine.observe(facts, [&] {
    return std::vector<storage::Span>{
        {.begin = log.start, .end = log.end, .bytes = simulated_bytes(log.start, log.end)}};
  });
  if (leader.due == TieringMachine::Task::kUpdate) {
    leader.update = leader.machine.begin_update(facts);
    leader.planned_log_end = log.end;
  } else if (leader.due == TieringMachine::Task::kSweep) {
    leader.sweep = leader.machine.begin_sweep(facts);
  } else if (leader.due == TieringMachine::Task::kExpire) {
    leader.planned_log_end = log.end;
    const auto start = run_expiry({bucket_.store(), SimulatedBucket::folder_of(partition), writers_},
                                  leader.machine.begin_expiry(facts));
    if (start.has_error()) return leader.machine.failed(now_ms());
    leader.machine.expired(*start);
  }
}

void SimulatedTiering::update(const SimulatedBroker& broker, std::size_t partition, Leader& leader) {
  const UpdatePlan plan = *std::exchange(leader.update, std::nullopt);
  const SimulatedLog& log = broker.log(partition);
  const ObjectUploader upload_object = [&](storage::Offset begin, const auto& /*open*/,
                                           const auto& key_of) -> ObjectResult<StoredObject> {
    if (begin < log.start) return ObjectError{ObjectErrorCause::kSource};
    const std::span<const SimulatedBatch> rest = log.from(begin);
    std::size_t count = 1;
    while (rest[count - 1].end < plan.end && simulated_bytes(begin, rest[count - 1].end) < plan.object_bytes) ++count;
    const storage::Offset end = rest[count - 1].end;
    const ObjectSummary summary{.begin = begin,
                                .end = end,
                                .batch_bytes = static_cast<std::uint64_t>(simulated_bytes(begin, end)),
                                .index_bytes = 1024,
                                .last_epoch = log.view().epoch_at(storage::Offset{end.value - 1})};
    TRY_DO(put_object(bucket_.store(), key_of(summary), std::as_bytes(rest.first(count))));
    return StoredObject{summary, {}};
  };
  const UploadId upload{plan.before.manifest.sequence + 1, leader.epoch,
                        static_cast<WriterId>(leader.process) + kRestoreWriter,
                        random_.between<std::uint64_t>(0, UINT32_MAX - 1), now_ms()};
  const BucketPlace place{bucket_.store(), SimulatedBucket::folder_of(partition), writers_};
  ObjectResult<UpdateResult> result =
      run_update(place, plan, upload, upload_object, [&] { return random_.percent(95); });
  if (result.has_error() || !result->suspects.empty()) leader.machine.failed(now_ms());
  if (result.has_error()) return;
  world_.checkers[partition].insist(
      find_suspects(result->suspects, cluster_.metadata().remote[partition].manifest, writers_).empty(),
      "the cluster took its own manifest for another cluster's");
  if (result->suspects.empty()) leader.machine.updated(std::move(result->update), std::move(result->manifest));
}

ObjectResult<SweepResult> SimulatedTiering::sweep(std::size_t partition, const RemotePartition& state) {
  ObjectResult<SweepResult> swept =
      run_sweep({bucket_.store(), SimulatedBucket::folder_of(partition), writers_}, state);
  if (swept.has_value()) deleted_count_ += swept->deleted_objects;
  bucket_.check_remote_log(partition);
  return swept;
}

bool SimulatedTiering::may_commit(const SimulatedBroker& broker, std::size_t partition, const Leader& leader) const {
  const PartitionState& latest = cluster_.state(partition);
  return world_.now >= cluster_.etcd_down_until && latest.leader == broker.id() &&
         latest.leader_epoch == leader.epoch.value;
}

void SimulatedTiering::commit(const SimulatedBroker& broker, std::size_t partition, Leader& leader) {
  if (leader.committed_version) {
    if (broker.version() < *leader.committed_version) return;
    leader.committed_version.reset();
    return leader.machine.commit_finished(known_state(broker, partition));
  }
  if (!may_commit(broker, partition, leader)) return;
  const RemotePartition before = cluster_.metadata().remote[partition];
  if (const std::optional<RemotePartition> next = leader.machine.decide(before, settings_)) {
    if (next->end > before.end) ++upload_count_;
    world_.checkers[partition].insist(
        next->start == before.start || retention_.limits.ms >= 0 ||
            (retention_.limits.bytes >= 0 &&
             simulated_bytes(next->start, leader.planned_log_end) >= retention_.limits.bytes),
        "retention deleted records that had not expired");
    set_state(partition, *next);
  }
  const bool times_out = world_.has_faults && random_.percent(20);
  if (!times_out) leader.committed_version = world_.metadata.size() - 1;
}

void SimulatedTiering::set_state(std::size_t partition, const RemotePartition& state) {
  const RemotePartition& before = cluster_.metadata().remote[partition];
  if (state == before) return;
  world_.checkers[partition].insist(state.start >= before.start && state.end >= before.end,
                                    "the committed remote range moved back");
  world_.metadata.emplace_back(cluster_.metadata()).remote[partition] = state;
  cluster_.trace("commit of the remote log of partition", static_cast<BrokerId>(partition));
  bucket_.check_remote_log(partition);
}

bool SimulatedTiering::is_uploaded(std::size_t partition) {
  const BrokerId id = cluster_.state(partition).leader;
  const std::optional<Leader>& leader = leaders_[id][partition];
  const RemotePartition& state = cluster_.metadata().remote[partition];
  return leader && leader->due == TieringMachine::Task::kNone && leader->machine.is_at_rest() &&
         state.end == cluster_.broker(id).log(partition).end && state.unswept_objects == 0;
}

std::string_view SimulatedTiering::delete_topics() {
  MemoryBucket& contents = bucket_.contents();
  std::int64_t sequence_max = 0;
  for (std::size_t partition = 0; partition < kSimulatedPartitions; ++partition) {
    const RemotePartition& state = cluster_.metadata().remote[partition];
    for (const BrokerId id : cluster_.state(partition).replicas)
      bucket_.check_replica(partition, cluster_.broker(id).log(partition), state, state.end);
    sequence_max = std::max(sequence_max, state.manifest.sequence);
    if (state.manifest.empty()) continue;
    // One more sweep must leave nothing but what the manifest lists, and uploads that could still be committed.
    contents.deliver_late_calls();
    if (sweep(partition, state).has_error()) return "a sweep failed without a fault";
    std::int64_t objects = 0;
    for (const std::string& key : contents.keys(SimulatedBucket::folder_of(partition))) {
      const ObjectName name = *parse_object_name(key);
      if (name.kind == ObjectName::Kind::kRecords && name.upload.sequence <= state.manifest.sequence &&
          name.end <= state.end)
        ++objects;
    }
    if (objects != state.totals.objects) return "an abandoned object was never deleted";
  }
  if (contents.counts().conflicting_puts > 0) return "a key was written twice with different content";
  if (run_purge({bucket_.store(), "topic/", writers_}, sequence_max).has_error()) return "a purge failed";
  return contents.keys().empty() ? "" : "the bucket is not empty after the topics were deleted";
}

}  // namespace braid::broker

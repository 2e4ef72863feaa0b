#include "broker/replication/service/shard_logs.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <deque>
#include <string>

#include "broker/logging/log.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/limits.h"
#include "broker/partition/read/disk_reads.h"
#include "broker/partition/read/mapped_reads.h"
#include "broker/partition/remote/remote_state.h"
#include "broker/replication/service/limits.h"
#include "protocol/base/check.h"
#include "storage/batches/gap_batch.h"
#include "storage/env/mapped_file.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

using storage::Offset;
using storage::StorageErrc;

/// Replicas compact independently, so a follower's log may end inside a gap batch. Its rest is built in `clipped`.
CatchUpBatches to_catch_up(const storage::ReadBatches& read, const CatchUpRange& range,
                           std::deque<storage::GapBatch>& clipped) {
  CatchUpBatches result;
  result.batches.reserve(read.batches.size());
  for (std::size_t index = 0; index < read.batches.size(); ++index) {
    const protocol::ByteView bytes = read.batches[index];
    if (!read.offsets.empty() && read.offsets[index].base >= range.from) {
      result.batches.push_back({.base = read.offsets[index].base, .end = read.offsets[index].end, .bytes = bytes});
      continue;  // the shipper sets the epoch
    }
    std::array<std::byte, protocol::kBatchHeaderBytes> header_bytes{};
    if (!storage::access_mapped([&] { std::copy_n(bytes.data(), header_bytes.size(), header_bytes.data()); }))
      return {};
    const protocol::RecordBatch header(header_bytes);
    ReplicaBatch batch{Offset{header.base_offset()}, Offset{header.next_offset()},
                       storage::LeaderEpoch{header.partition_leader_epoch()}, bytes};
    if (batch.base < range.from && header.record_count() == 0 && !header.has_producer_id()) {
      batch.base = range.from;
      batch.bytes = clipped.emplace_back(storage::make_gap_batch(
          static_cast<std::int32_t>(batch.end.value - batch.base.value), header.max_timestamp()));
    }
    result.batches.push_back(batch);
  }
  result.complete = result.batches.empty() ? !read.limited : result.batches.back().end >= range.end;
  return result;
}

}  // namespace

struct ShardLogs::Read {
  std::uint64_t id = 0;
  std::vector<CatchUpRange> ranges;
  std::vector<std::size_t> planned;  // for each result, the index of its range
  storage::ReadResults results;
};

HostedReplica& ShardLogs::replica(const ReplicaKey& key) const {
  const Partition* const partition = registry_.find(key.topic, key.index);
  protocol::check(partition != nullptr && partition->replica() != nullptr, "the replica is hosted here");
  return *partition->replica();
}

std::size_t ShardLogs::idle_time_class(const ReplicaKey& key) const {
  static_assert(kIdleTimeClassBounds.size() + 3 == kActivityClasses);
  const Partition& partition = replica(key).partition();
  const storage::Offset end = partition.view().end;
  if (end.value == 0) return kActivityClasses - 1;  // it may be new
  const std::int64_t now_ms = lane_.clock().wall_now().milliseconds;
  const auto is_idle_for = [&](std::chrono::milliseconds time) {
    return partition.store().log().find_time(partition.place().stored, now_ms - time.count()) >= end;
  };
  return 1 + static_cast<std::size_t>(std::ranges::partition_point(kIdleTimeClassBounds, is_idle_for) -
                                      kIdleTimeClassBounds.begin());
}

ReplicaLogView ShardLogs::view(const ReplicaKey& key) const {
  const Partition& partition = replica(key).partition();
  const storage::PartitionView stored = partition.view();
  ReplicaLogView log{stored.start, stored.end, stored.epochs, stored.compacted_end,
                     partition.settings().cleaning.compacts || stored.compacted_end > stored.start};
  if (const RemotePartition* const remote = partition.remote()) {
    log.remote_end = remote->end;
    log.remote_epoch = remote->last_epoch;
  }
  return log;
}

template <class Function>
ShardLogs::Change ShardLogs::apply(const ReplicaKey& key, Function change) {
  HostedReplica& hosted = replica(key);
  if (hosted.partition().is_paused()) return make_error_code(StorageErrc::not_yet);
  return noted(hosted, change(hosted));
}

ShardLogs::Change ShardLogs::append(const ReplicaKey& key, const ReplicaBatch& batch, bool fsync) {
  return apply(key, [&](HostedReplica& follower) {
    const Change change = follower.append(batch, fsync);
    if (change.has_value()) received_bytes_ += batch.bytes.size();
    if (change.has_value() && follower.is_being_added()) reassigned_bytes_ += batch.bytes.size();
    return change;
  });
}

ShardLogs::Change ShardLogs::advance(const ReplicaKey& key, storage::EpochStart next) {
  return apply(key, [&](HostedReplica& hosted) { return hosted.advance(next); });
}

ShardLogs::Change ShardLogs::truncate(const ReplicaKey& key, storage::EpochStart next) {
  return apply(key, [&](HostedReplica& hosted) { return hosted.truncate(next); });
}

ShardLogs::Change ShardLogs::reset(const ReplicaKey& key, storage::EpochStart next) {
  return apply(key, [&](HostedReplica& hosted) { return hosted.reset(next); });
}

ShardLogs::Change ShardLogs::install_producers(const ReplicaKey& key, protocol::ByteView snapshot) {
  return apply(key, [&](HostedReplica& hosted) { return hosted.install_producers(snapshot); });
}

// A change that had nothing to do may depend on an earlier one, so each waits for all before it in its store.
ShardLogs::Change ShardLogs::noted(const HostedReplica& hosted, const Change& change) {
  HostedStore& store = hosted.partition().store();
  store.tell_writer_soon();
  if (change.has_value()) {
    storage::LogPosition& end = changes_end_[store.index()];
    end = std::max(end, *change);
    return position_in_log(store.index(), change->value == 0 ? sync_store(store) : end);
  }
  if (change.error() == make_error_code(StorageErrc::not_yet)) return change;
  if (const auto suppressed = error_rate_.admit(lane_.clock().now()))
    log(LogLevel::kError, "replication", "cannot update a replica; retrying",
        {{"topic", hosted.partition().topic().name},
         {"partition", std::to_string(hosted.key().index)},
         {"cause", change.error().message()},
         {"suppressed", std::to_string(*suppressed)}});
  return change;
}

ShardLogs::Change ShardLogs::trim(const ReplicaKey& key, Offset start) {
  return apply(key, [&](HostedReplica& hosted) { return hosted.partition().store().trim(hosted.partition(), start); });
}

void ShardLogs::appended(const HostedStore& store, storage::LogPosition position) {
  changes_end_[store.index()] = position;
}

storage::LogPosition ShardLogs::sync_store(HostedStore& store) {
  const storage::LogPosition end = changes_end_[store.index()];
  if (store.log().progress().synced < end) {
    store.log().request_sync();
    store.tell_writer_soon();
  }
  return end;
}

storage::LogPosition ShardLogs::sync(const ReplicaKey& key) {
  HostedStore& store = replica(key).partition().store();
  return position_in_log(store.index(), sync_store(store));
}

void ShardLogs::start_read(std::uint64_t read_id, std::vector<CatchUpRange> ranges, std::size_t bytes_max) {
  auto read = std::make_shared<Read>();
  read->id = read_id;
  read->ranges = std::move(ranges);
  // The partitions share the chunk, so that a shared log is read once and not once for each of them.
  const std::size_t portion_bytes =
      std::min(bytes_max, std::max(bytes_max / std::max<std::size_t>(read->ranges.size(), 1), kFetchPortionBytesMin));
  const storage::ReadBudget budget{.bytes_left = bytes_max, .first_batch_bytes_max = bytes_max, .ends_together = true};
  DiskReads<storage::ReadBatches>::Plans plans;
  for (std::size_t index = 0; index < read->ranges.size(); ++index) {
    const CatchUpRange& range = read->ranges[index];
    const Partition& partition = replica(range.key).partition();
    auto plan = partition.store().plan_read(partition, {range.from, range.end, portion_bytes});
    if (plan.has_error()) continue;  // the log start is moving; the Replicator tries again
    if (!plan->from_memory) plan->mappings = mapped_reads_.mappings(partition.store());
    plans.push_back(*std::move(plan));
    read->planned.push_back(index);
  }
  DiskReads<storage::ReadBatches>::start(registry_.stores(), std::move(plans), budget,
                                         [this, read](storage::ReadResults results) {
                                           read->results = std::move(results);
                                           finish(*read);
                                         });
}  // NOLINT(clang-analyzer-cplusplus.NewDeleteLeaks): the std::function frees its target

void ShardLogs::finish(const Read& read) {
  std::vector<CatchUpBatches> batches(read.ranges.size());
  std::deque<storage::GapBatch> clipped;
  const auto chunk = std::make_shared<MappedChunk>(MappedChunk{mapped_reads_});
  for (std::size_t index = 0; index < read.results.size(); ++index) {
    const CatchUpRange& range = read.ranges[read.planned[index]];
    const protocol::Result<storage::ReadBatches>& result = read.results[index];
    if (result.has_value()) {
      batches[read.planned[index]] = to_catch_up(*result, range, clipped);
      chunk->files.add(result->files);
    } else if (result.error() != make_error_code(StorageErrc::stale_read) &&
               result.error() != make_error_code(StorageErrc::offset_out_of_range)) {
      if (const Partition* const partition = registry_.find(range.key.topic, range.key.index))
        partition->store().report_read_error(*partition, range.from, result.error());
    }
  }
  mapped_reads_.schedule_sweep();
  mapped_chunk_ = chunk;
  on_read_(read.id, batches);
  mapped_chunk_ = nullptr;
}

}  // namespace braid::broker

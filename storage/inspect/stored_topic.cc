#include "storage/inspect/stored_topic.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "storage/commitlog/read/log_reader.h"
#include "storage/commitlog/recovery/shard_reading.h"
#include "storage/errors.h"
#include "storage/inspect/shard_snapshot.h"
#include "storage/layout/offline_store.h"
#include "storage/limits.h"

namespace braid::storage {
namespace {

/// The read path of a CommitLogStore over its files alone. It skips the writes of a recovery, which would take longer
/// than a look-up.
class CommitLogSnapshot {
 public:
  CommitLogSnapshot(FileSystem& files, const Identity& identity, ShardReading reading)
      : files_(files),
        identity_(identity),
        reading_(std::move(reading)),
        tail_(geometry_, {kSlabBytes, kSlabBytes}),
        open_files_(files, kOpenLogFilesMax),
        queues_(files, open_files_, "consumequeue"),
        reader_({geometry_, identity.seed, geometry_.entry_bytes_max(), reading_->end}, tail_, open_files_, queues_) {}

  static Result<ShardReading> load(FileSystem& files, const Identity& identity, bool from_log_only) {
    TRY(const auto existing, find_log_files(files, LogGeometry{identity.file_bytes}));
    RecoveryReport ignored;  // damage that matters fails a read
    return read_shard(files, {identity, from_log_only}, existing, ignored);
  }

  const ShardState& state() const { return reading_->state; }

  Result<ReadBatches> read(const TopicId& topic, QueueId queue, const ReadRequest& request) {
    const auto id = state().find(topic, queue);
    if (!id) return make_error_code(StorageErrc::unknown_partition);
    const ShardPartition& partition = *state().partition(*id);
    if (request.from < partition.queue.begin()) return make_error_code(StorageErrc::offset_out_of_range);
    auto found = reader_.read(
        {*id, request, partition.identity->generation.load(), false, plan_of(partition, request, reading_->end)});
    if (found.has_value() || !reader_.take_doubts() || std::exchange(replayed_, true)) return found;
    // The ConsumeQueue's files are missing or corrupt, so it is built in memory.
    TRY(ShardReading replayed, load(files_, identity_, true));
    reading_.emplace(std::move(replayed));
    return read(topic, queue, request);
  }

 private:
  FileSystem& files_;
  const Identity identity_;
  const LogGeometry geometry_{identity_.file_bytes};
  std::optional<ShardReading> reading_;
  bool replayed_ = false;
  Tail tail_;  // stays empty
  OpenFiles open_files_;
  ConsumeQueueFiles queues_;
  LogReader reader_;
};

Result<std::vector<ReadablePartition>> open_commit_log_topic(FileSystem& shard, std::string_view name) {
  TRY(const auto slots, read_identity(shard));
  if (!slots[0] && !slots[1]) return make_error_code(StorageErrc::no_identity);
  const Identity& identity = slots[slots[0] ? 0 : 1]->identity;
  TRY(ShardReading reading, CommitLogSnapshot::load(shard, identity, false));
  const auto snapshot = std::make_shared<CommitLogSnapshot>(shard, identity, std::move(reading));
  std::vector<ReadablePartition> partitions;
  for (const auto& [id, partition] : snapshot->state().partitions()) {
    if (partition.identity->name != name) continue;
    const TopicId topic = partition.identity->topic;
    const QueueId queue = partition.identity->queue;
    partitions.push_back(
        {topic, queue, {partition.start.decided(), partition.queue.end()}, [=](const ReadRequest& request) {
           return snapshot->read(topic, queue, request);
         }});
  }
  return partitions;
}

Result<std::vector<ReadablePartition>> open_recovered_topic(FileSystem& shard, std::string_view name) {
  TRY(const std::shared_ptr<ShardSnapshot> snapshot, ShardSnapshot::open(shard, ""));
  std::vector<ReadablePartition> partitions;
  for (const PartitionId id : snapshot->store().partitions()) {
    const PartitionView view = snapshot->store().view(id);
    if (view.name != name) continue;
    const auto read = [=](const ReadRequest& request) {
      OfflineStore store(snapshot->store());
      return store.retry([&] -> Result<ReadBatches> {
        TRY(const ReadPlan plan, store->plan_read(id, request));
        return store->read(plan);
      });
    };
    partitions.push_back({view.topic, view.queue, {view.start, view.end}, read});
  }
  return partitions;
}

}  // namespace

Result<std::vector<ReadablePartition>> open_stored_topic(FileSystem& shard, std::string_view name) {
  const auto relocated = shard.list(kRelocatedDirectory);
  const bool has_segments = detect_layout(shard) != Layout::kCommitLog || !is_missing(relocated.error());
  TRY(auto partitions, has_segments ? open_recovered_topic(shard, name) : open_commit_log_topic(shard, name));
  std::ranges::sort(partitions, {}, &ReadablePartition::queue);
  return partitions;
}

}  // namespace braid::storage

#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "protocol/base/clock.h"
#include "storage/commitlog/commit_log_background.h"
#include "storage/commitlog/open_shard.h"
#include "storage/commitlog/read/log_browser.h"
#include "storage/log_store.h"
#include "storage/statistics/log_footprint.h"

namespace braid::storage {

/// The shared log of a shard with its queues: docs/internals/storage.md. Contract and threads: LogStore.
class CommitLogStore final : public LogStore {
 public:
  /// Opens the store in the root of `files`, which outlives it; makes it when there is nothing. Recovers, takes a new
  /// incarnation, and is ready to append. in_use, foreign, no_identity, no_log. An existing store also opens on a full
  /// disk.
  static Result<std::unique_ptr<CommitLogStore>> open(FileSystem& files, CommitLogOptions options,
                                                      protocol::WallTime now);
  /// What opening found, and the queues that were found to be damaged since. Lane.
  const RecoveryReport& report() const { return shard_.report; }
  /// Costs the same however many partitions there are. Lane.
  LogFootprint footprint() const;
  QueueTags& queue_tags() { return background_.queue_tags(); }
  QueueFormats& queue_formats() { return background_.queue_formats(); }
  /// The clean stop: all is synced, a checkpoint says so, prepared blocks are given back. No other thread is in the
  /// store; nothing but the destructor follows. Without it the next open recovers.
  Result<void> close() { return background_.close(); }

  Result<Created> create(const PartitionSpec& spec) override;
  Result<LogPosition> remove(PartitionId partition) override;
  std::optional<PartitionId> find(const TopicId& topic, QueueId queue) const override {
    return shard_.state.find(topic, queue);
  }
  std::vector<PartitionId> partitions() const override;
  PartitionView view(PartitionId partition) const override;
  Result<Reservation> reserve(std::size_t bytes, Purpose purpose) override;
  std::size_t entry_bytes(std::size_t batch_bytes) const override;
  std::int64_t file_bytes() const override { return shard_.geometry.file_bytes; }
  Appended append(PartitionId partition, const Batch& batch, Reservation& reservation) override;
  Result<LogPosition> start_epoch(PartitionId partition, LeaderEpoch epoch) override;
  Result<LogPosition> truncate(PartitionId partition, Offset end, NextEpoch epoch = {}) override;
  Result<LogPosition> reset(PartitionId partition, Offset start, NextEpoch epoch = {}) override;
  Result<LogPosition> trim(PartitionId partition, Offset start) override;
  Result<ReadPlan> plan_read(PartitionId partition, const ReadRequest& request) override;
  Result<ReadBatches> read(const ReadPlan& plan) override;
  ReadResults read_many(std::span<const ReadPlan> plans, ReadBudget budget) override;
  std::optional<Placement> estimate_placement(PartitionId partition, Offset from) const override;
  Offset find_time(PartitionId partition, std::int64_t timestamp) const override;
  void keep_state(PartitionId partition, Offset as_of, ByteView state) override;
  Progress progress() const override { return shard_.progress.snapshot(); }
  void request_sync() override { shard_.progress.want_sync(); }
  CommitLogBackground& background() override { return background_; }

  /// Live log files, for tests and for those who ask where the bytes are.
  const ShardState& state() const { return shard_.state; }
  /// The files of the drops up to `end` have durable deadlines. Lane.
  void forget_drops(LogPosition end);
  LogBrowser browser() {
    return {shard_.geometry, shard_.identity.seed, shard_.tail, shard_.files.cached(), shard_.queues};
  }
  /// The directory of the store. Any thread.
  LogFiles& files() { return shard_.files; }
  std::int64_t tail_bytes() const { return shard_.options.tail_bytes; }
  const Identity& identity() const { return shard_.identity; }
  /// Appends the partition's kept state to the log. Fails like reserve().
  Result<LogPosition> persist_state(PartitionId partition);
  /// Any thread. The first entry that the plan reads, unless its place is lost. Waits for the disk.
  std::optional<FilePosition> locate(const ReadPlan& plan);

 private:
  CommitLogStore(FileSystem& files, const CommitLogOptions& options, const Identity& identity,
                 std::unique_ptr<FileLock> lock, RecoveredShard& recovered)
      : lock_(std::move(lock)), shard_(files, options, identity, recovered), background_(shard_, recovered) {}

  static Result<std::unique_ptr<CommitLogStore>> try_open(FileSystem& files, CommitLogOptions options,
                                                          protocol::WallTime now);

  const std::unique_ptr<FileLock> lock_;
  OpenShard shard_;
  CommitLogBackground background_;
};

}  // namespace braid::storage

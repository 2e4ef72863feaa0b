#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "protocol/base/clock.h"
#include "protocol/base/result.h"
#include "storage/background_work.h"
#include "storage/commitlog/format/identity.h"
#include "storage/commitlog/maintenance/block_supply.h"
#include "storage/commitlog/maintenance/dead_files.h"
#include "storage/commitlog/maintenance/queue_formats.h"
#include "storage/commitlog/maintenance/queue_repair.h"
#include "storage/commitlog/maintenance/queue_trim.h"
#include "storage/commitlog/maintenance/queue_write_out.h"
#include "storage/commitlog/maintenance/space_reserve.h"
#include "storage/commitlog/maintenance/store_chores.h"
#include "storage/commitlog/maintenance/tag_backfill.h"
#include "storage/commitlog/read/log_browser.h"
#include "storage/commitlog/read/log_reader.h"
#include "storage/commitlog/recovery/recovery.h"
#include "storage/commitlog/state/shard_state.h"
#include "storage/commitlog/write/control_log.h"
#include "storage/commitlog/write/log_appender.h"
#include "storage/commitlog/write/log_progress.h"
#include "storage/commitlog/write/log_room.h"
#include "storage/commitlog/write/log_writer.h"
#include "storage/commitlog/write/tail.h"
#include "storage/concurrent_work.h"
#include "storage/consumequeue/consume_queue_files.h"
#include "storage/env/file_system.h"
#include "storage/env/open_files.h"
#include "storage/flush_policy.h"
#include "storage/limits.h"
#include "storage/log_footprint.h"
#include "storage/log_store.h"

namespace braid::storage {

struct CommitLogOptions {
  Identity new_store;  // ids, seed and file size of a store that is made; an existing one keeps its own
  std::int64_t tail_bytes = std::int64_t{64} << 20;  // commitlog.tail.bytes
  AsyncBounds bounds;
  bool from_log_only = false;  // build everything derived anew
  bool raises_epochs = true;   // after a torn tail; in a cluster only the metadata raises epochs
  std::size_t open_queue_files_max = kOpenQueueFilesMax;

  // Sizes that tests make small.
  std::int64_t slab_bytes = kSlabBytes;
  std::int64_t prepared_piece_bytes = kPreparedPieceBytes;
  std::int64_t prepared_bytes_min = kPreparedBytesMin;
  std::int64_t prepared_bytes_max = kPreparedBytesMax;
  std::int64_t essential_bytes = kEssentialBytes;
  std::size_t pooled_files_max = kPooledFilesMax;
  std::int64_t checkpoint_interval_bytes = kCheckpointIntervalBytes;
  std::size_t queue_memory_bytes = kQueueMemoryBytes;
  std::size_t queue_round_bytes = kQueueRoundBytes;
  std::size_t queues_checked_at_open = kQueuesCheckedAtOpenMax;
  std::int64_t queue_rebuild_step_bytes = kQueueRebuildStepBytes;
};

/// The shared log of a shard with its queues: docs/storage.md. Contract and threads: LogStore.
class CommitLogStore final : public LogStore, public BackgroundWork, private ConcurrentWork {
 public:
  /// Opens the store in the root of `files`, which outlives it; makes it when there is nothing. Recovers, takes a new
  /// incarnation, and is ready to append. in_use, foreign, no_identity, no_log. An existing store also opens on a full
  /// disk.
  static Result<std::unique_ptr<CommitLogStore>> open(FileSystem& files, CommitLogOptions options,
                                                      protocol::WallTime now);
  /// What opening found, and the queues that were found to be damaged since. Lane.
  const RecoveryReport& report() const { return report_; }
  /// Costs the same however many partitions there are. Lane.
  LogFootprint footprint() const;
  QueueTags& queue_tags() { return tag_backfill_; }
  QueueFormats& queue_formats() { return queue_formats_; }
  /// The clean stop: all is synced, a checkpoint says so, prepared blocks are given back. No other thread is in the
  /// store; nothing but the destructor follows. Without it the next open recovers.
  Result<void> close();

  Result<Created> create(const PartitionSpec& spec) override;
  Result<LogPosition> remove(PartitionId partition) override;
  std::optional<PartitionId> find(const TopicId& topic, QueueId queue) const override;
  std::vector<PartitionId> partitions() const override;
  PartitionView view(PartitionId partition) const override;
  Result<Reservation> reserve(std::size_t bytes, Purpose purpose) override;
  std::size_t entry_bytes(std::size_t batch_bytes) const override;
  std::int64_t file_bytes() const override { return geometry_.file_bytes; }
  Appended append(PartitionId partition, const Batch& batch, Reservation& reservation) override;
  Result<LogPosition> start_epoch(PartitionId partition, LeaderEpoch epoch) override;
  Result<LogPosition> truncate(PartitionId partition, Offset end, NextEpoch epoch = {}) override;
  Result<LogPosition> reset(PartitionId partition, Offset start, NextEpoch epoch = {}) override;
  Result<LogPosition> trim(PartitionId partition, Offset start) override;
  Result<ReadPlan> plan_read(PartitionId partition, const ReadRequest& request) override;
  Result<ReadBatches> read(const ReadPlan& plan) override { return reader_.read(plan); }
  ReadResults read_many(std::span<const ReadPlan> plans, ReadBudget budget) override {
    return reader_.read_many(plans, budget);
  }
  Offset find_time(PartitionId partition, std::int64_t timestamp) const override;
  void keep_state(PartitionId partition, Offset as_of, ByteView state) override;
  Progress progress() const override { return progress_.snapshot(); }
  void request_sync() override { progress_.want_sync(); }
  BackgroundWork& background() override { return *this; }
  Result<Step> write_out(protocol::Instant now) override { return writer_->step(now); }
  std::optional<protocol::Instant> next_write_out() const override { return writer_->next_sync(); }
  bool wants_write_out() const override { return progress_.wants_write_out(); }
  std::unique_ptr<Chore> next_chore(protocol::Instant now) override;
  Result<void> finish(std::unique_ptr<Chore> chore) override;
  ConcurrentWork* concurrent_work() override { return this; }

  /// Live log files, for tests and for those who ask where the bytes are.
  const ShardState& state() const { return state_; }
  LogBrowser browser() { return {geometry_, identity_.seed, tail_, log_files_, queues_}; }
  const Identity& identity() const { return identity_; }
  SpaceReserve& space_reserve() { return space_reserve_; }
  /// Appends the partition's kept state to the log. Fails like reserve().
  Result<LogPosition> persist_state(PartitionId partition);
  /// Any thread. The first entry that the plan reads, unless its place is lost. Waits for the disk.
  std::optional<FilePosition> locate(const ReadPlan& plan) { return reader_.locate(plan); }
  /// Starts a new log file soon, so that the active one can be freed. The closed file stays shorter than file_bytes().
  void roll();

 private:
  CommitLogStore(FileSystem& files, CommitLogOptions options, const Identity& identity, std::unique_ptr<FileLock> lock,
                 RecoveredShard recovered);

  static Result<std::unique_ptr<CommitLogStore>> try_open(FileSystem& files, CommitLogOptions options,
                                                          protocol::WallTime now);
  static Result<std::unique_ptr<CommitLogStore>> make(FileSystem& files, CommitLogOptions options,
                                                      const Identity& identity, std::unique_ptr<FileLock> lock,
                                                      RecoveredShard recovered, const RecoveryReport& before,
                                                      protocol::WallTime now);
  Result<void> start(ByteView last_block, protocol::WallTime now);
  static EntryHeader about(const ShardPartition& partition, EntryType type, Offset base);
  Result<Offset> batch_base(const ShardPartition& partition, Offset within);

  void set_concurrent(bool enabled) override;
  bool wants_background_sync() const override { return writer_->wants_background_sync(); }
  Result<void> background_sync() override { return writer_->sync(); }
  std::unique_ptr<Chore> next_allocation(protocol::Instant now) override;
  bool allocates_concurrently() const;
  std::unique_ptr<StoreChore> allocation_chore();

  std::unique_ptr<StoreChore> choose_chore();
  std::unique_ptr<StoreChore> removal_chore();
  std::unique_ptr<StoreChore> slice_map_chore();
  std::unique_ptr<StoreChore> checkpoint_chore();
  std::int64_t early_checkpoint_bytes() const;
  void begin_checkpoint();
  /// No start needs the log files that were freed before: it reads from the checkpoint on, or, without one, what is
  /// there.
  LogPosition freed_may_go() const { return has_no_checkpoint_ ? LogPosition{INT64_MAX} : checkpointed_; }
  void mark_idle(protocol::Instant now);

  FileSystem& files_;
  const CommitLogOptions options_;
  const Identity identity_;
  const LogGeometry geometry_;
  const std::unique_ptr<FileLock> lock_;
  RecoveryReport report_;

  // The lane's, but for what each class says is any thread's.
  ShardState state_;
  Tail tail_;
  LogProgress progress_;
  LogRoom room_;
  LogAppender appender_;
  ControlLog control_;
  OpenFiles log_files_;
  OpenFiles queue_files_;
  ConsumeQueueFiles queues_;
  LogReader reader_;
  std::unique_ptr<LogWriter> writer_;

  // What maintenance is given to do: each decides about its own.
  SpaceReserve space_reserve_;
  BlockSupply blocks_;
  QueueWriteOut queue_write_out_;
  TagBackfill tag_backfill_{state_, queues_, queue_write_out_};
  QueueRepair queue_repair_;
  QueueFormats queue_formats_{
      {files_, state_, geometry_, identity_.seed, options_.queue_rebuild_step_bytes}, queues_, progress_};
  DeadFiles dead_files_;
  QueueTrim queue_trim_{queues_, state_};
  std::map<LogPosition, std::int64_t> skipped_bytes_;  // of the files that were rolled early since the open
  bool is_concurrent_ = false;
  const Chore* running_chore_ = nullptr;       // from next_chore()
  const Chore* running_allocation_ = nullptr;  // from blocks_, on either thread
  protocol::Instant now_{};                    // of the last next_chore
  std::optional<protocol::Instant> retry_at_;  // the disk was full: nothing grows before

  std::uint64_t checkpoint_sequence_;
  int checkpoint_slot_;
  LogPosition checkpointed_;    // of the last one that is on disk
  protocol::Bytes checkpoint_;  // encoded, waits until the log is synced up to its position
  LogPosition checkpoint_position_;
  std::int64_t checkpoint_bytes_ = 0;  // of the last one that was encoded
  bool checkpoint_wanted_ = false;
  bool has_no_checkpoint_ = false;  // the disk had no room for one that dead files waited for
  bool kept_changed_ = false;       // since the last checkpoint was made: nothing else would say so

  LogPosition idle_end_;
  protocol::Instant idle_since_{};
  LogPosition marked_end_;
};

}  // namespace braid::storage

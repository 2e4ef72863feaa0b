#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include "storage/commitlog/maintenance/space_reserve.h"
#include "storage/log_store.h"
#include "storage/offsets/start_offset.h"
#include "storage/partition/catalog_writer.h"
#include "storage/partition/metered_file_system.h"
#include "storage/partition/partition_options.h"
#include "storage/partition/partition_recovery.h"
#include "storage/partition/recent_batches.h"
#include "storage/partition/write_budget.h"
#include "storage/partition/write_queue.h"
#include "storage/statistics/log_footprint.h"
#include "storage/threads/background_work.h"
#include "storage/threads/concurrent_work.h"

namespace braid::storage {

class PartitionWriter;

/// Kafka's layout: a directory of segments for each partition (docs/internals/formats/partition_layout.md). LogStore
/// states the contract and the threads. Unlike in a shared log, a power loss may keep an unsynced batch of one
/// partition and lose an earlier one of another. All other operations become durable only after every earlier append.
class PartitionStore final : public LogStore, public BackgroundWork {
 public:
  /// Opens and recovers the store in the root of `files`, or creates it. `files` must outlive the store. On failure,
  /// report.errors names the files at fault.
  static Result<std::unique_ptr<PartitionStore>> open(FileSystem& files, const PartitionOptions& options,
                                                      PartitionReport& report);
  ~PartitionStore() override;
  PartitionStore(const PartitionStore&) = delete;
  PartitionStore& operator=(const PartitionStore&) = delete;

  /// The clean shutdown, after which the next open scans nothing. No other thread may be using the store.
  Result<void> close();
  /// See OpenedStore::abandon().
  void abandon() { cache_.close_all(); }

  /// Lane.
  LogFootprint footprint() const;
  /// Lane. False once the partition has been removed.
  bool contains(PartitionId partition) const { return partitions_.contains(partition); }
  /// Lane. The written segments of a partition, oldest first.
  std::vector<SegmentInfo> segments(PartitionId partition) const;
  /// Lane. The same, to be read on any thread. A trim does not delete their files while the list is held.
  std::shared_ptr<const SegmentList> segment_files(PartitionId partition) const;

  Result<Created> create(const PartitionSpec& spec) override;
  Result<LogPosition> remove(PartitionId partition) override;
  std::optional<PartitionId> find(const TopicId& topic, QueueId queue) const override;
  std::vector<PartitionId> partitions() const override;
  PartitionView view(PartitionId partition) const override;
  Result<Reservation> reserve(std::size_t bytes, Purpose purpose) override;
  std::size_t entry_bytes(std::size_t batch_bytes) const override { return batch_bytes + kBufferedEntryBytes; }
  std::int64_t file_bytes() const override { return SegmentPolicy{}.bytes; }
  SpaceReserve& space_reserve() { return space_reserve_; }
  Appended append(PartitionId partition, const Batch& batch, Reservation& reservation) override;
  Result<LogPosition> start_epoch(PartitionId partition, LeaderEpoch epoch) override;
  Result<LogPosition> truncate(PartitionId partition, Offset end, NextEpoch epoch = {}) override;
  Result<LogPosition> reset(PartitionId partition, Offset start, NextEpoch epoch = {}) override;
  Result<LogPosition> trim(PartitionId partition, Offset start) override;
  Result<ReadPlan> plan_read(PartitionId partition, const ReadRequest& request) override;
  Result<ReadBatches> read(const ReadPlan& plan) override;
  Offset find_time(PartitionId partition, std::int64_t timestamp) const override;
  void keep_state(PartitionId partition, Offset as_of, ByteView state) override;
  /// Commits the kept state to the catalog before anything that is appended later is written. Fails like reserve().
  Result<LogPosition> persist_state(PartitionId partition);
  /// Any thread. Where the read of this plan failed with corrupt. Waits for the disk.
  static std::optional<FilePosition> locate(const ReadPlan& plan);
  /// Any thread. The first offset after `damaged` at which the plan's segments can be read, or their end.
  static std::optional<Offset> find_readable(const ReadPlan& plan, Offset damaged);
  Progress progress() const override;
  void request_sync() override;
  BackgroundWork& background() override { return *this; }
  Result<Step> write_out(protocol::Instant now) override;
  std::optional<protocol::Instant> next_write_out() const override;
  bool wants_write_out() const override;
  std::unique_ptr<Chore> next_chore(protocol::Instant now) override;
  Result<void> finish(std::unique_ptr<Chore> chore) override;
  ConcurrentWork* concurrent_work() override;

 private:
  /// A partition as the lane sees it, including operations that the writer has not performed yet.
  struct Partition {
    std::shared_ptr<PartitionLog> log;
    PartitionSpec spec;
    StartOffset start;
    Offset end;
    EpochHistory epochs;
    KeptState kept;
    WriteQueue::Slot slot = {};
    // Until the log is written up to `truncated_at`, the files hold dropped batches from `valid_end` on.
    LogPosition truncated_at = {};
    Offset valid_end = {};
  };
  struct Read;

  PartitionStore(FileSystem& files, const PartitionOptions& options, std::unique_ptr<FileLock> lock);
  PartitionId add(std::shared_ptr<PartitionLog> log);
  Result<Partition*> lookup(PartitionId partition);
  const Partition& existing(PartitionId partition) const;
  /// The offset from which the files must not be read, because a truncation has yet to reach them.
  Offset valid_end(const Partition& partition) const;
  /// The base offset of the batch that holds `offset`, or `offset` itself at the log end. May read a segment.
  Result<Offset> batch_base(PartitionId partition, Offset offset) const;
  Result<LogPosition> submit(PartitionChange change);
  std::int64_t size_bytes() const;
  std::unique_ptr<StoreChore> choose_task(protocol::Instant now);
  std::unique_ptr<StoreChore> checkpoint_task(protocol::Instant now);

  // Shared between threads.
  const PartitionOptions options_;
  const std::unique_ptr<FileLock> lock_;
  MeteredFileSystem files_;
  FileCache cache_;
  IoPool pool_;
  Catalog catalog_;
  SpaceReserve space_reserve_;
  WriteBudget budget_;
  CatalogWriter catalog_writer_;
  WriteQueue queue_;
  const std::unique_ptr<PartitionWriter> writer_;
  std::atomic<std::uint64_t> served_bytes_{0};  // from files

  // The lane's.
  std::unordered_map<PartitionId, Partition> partitions_;
  std::map<std::pair<TopicId, QueueId>, PartitionId> ids_;
  std::unordered_multiset<std::string> directories_;  // in lower case
  std::uint32_t next_id_ = 1;
  RecentBatches recent_;
  std::uint64_t recovery_read_bytes_ = 0;
  std::int64_t recovered_bytes_ = 0;
  bool task_running_ = false;
  bool deletion_blocked_ = false;  // a full copy-on-write file system can refuse to unlink
  LogPosition checkpointed_;
  std::optional<protocol::Instant> checkpoint_at_;
  protocol::Instant space_check_at_{};
  protocol::Instant checkpoint_retry_at_{};
};

}  // namespace braid::storage

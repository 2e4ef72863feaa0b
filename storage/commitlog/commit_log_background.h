#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "storage/commitlog/maintenance/checkpointer.h"
#include "storage/commitlog/maintenance/dead_files.h"
#include "storage/commitlog/maintenance/queue_copies.h"
#include "storage/commitlog/maintenance/queue_repair.h"
#include "storage/commitlog/maintenance/queue_trim.h"
#include "storage/commitlog/maintenance/slice_digests.h"
#include "storage/commitlog/maintenance/tag_backfill.h"
#include "storage/space/spare_file.h"
#include "storage/threads/background_work.h"
#include "storage/threads/concurrent_work.h"

namespace braid::storage {

class LogWriter;
enum class ChoreKind : std::uint8_t;

/// The writer and the maintenance of a CommitLogStore. Each maintenance class decides when it has a task, and
/// chore_order.h which task runs next. The threads are those of BackgroundWork; the other methods belong to the lane.
class CommitLogBackground final : public BackgroundWork, private ConcurrentWork {
 public:
  /// The shard must outlive this object. Takes the freed files and the unchecked queues out of `recovered`.
  CommitLogBackground(OpenShard& shard, RecoveredShard& recovered);
  ~CommitLogBackground() override;
  CommitLogBackground(const CommitLogBackground&) = delete;
  CommitLogBackground& operator=(const CommitLogBackground&) = delete;

  /// Prepares the first blocks, starts the writer and syncs the incarnation entry, which precedes all other appends.
  Result<void> start(protocol::WallTime now);
  /// See CommitLogStore::close().
  Result<void> close();
  /// See OpenedStore::abandon().
  void abandon();

  /// The store reports its changes with these three. `waiting_before` is the queue's waiting_bytes() before the append.
  void appended(const ShardPartition& partition, const EntryHeader& header, std::size_t waiting_before);
  void start_moved(const ShardPartition& partition, Offset from, bool had_files, LogPosition entry_end) {
    queue_trim_.trimmed(partition, from, had_files, entry_end);
    queue_formats_.resized(partition);
    queue_copies_.changed(partition);
  }
  void records_died() {
    dead_files_.look_again();
    queue_copies_.changed();
  }
  /// Some of the partition's records have been moved to segments, so its queue may begin far into a file.
  void note_relocated(PartitionId partition);

  /// Starts a new log file soon, so that the active one can be freed. The closed file stays shorter than file_bytes().
  void roll();
  std::vector<SpareFile> spare_files() const { return shard_.files.spare_files(shard_.tail.end()); }
  /// Frees the dead files and deletes the pooled ones soon. Only roll() discards the rest of a reused file.
  void discard_spare_files();
  /// As LogFootprint::bytes.
  std::int64_t log_bytes() const;
  /// As LogFootprint::file_bytes.
  std::int64_t closing_file_bytes() const { return blocks_.file_bytes(); }
  /// As LayoutSpace::resuming_bytes().
  std::int64_t resuming_bytes() const;
  Checkpointer& checkpoints() { return checkpoints_; }
  const Checkpointer& checkpoints() const { return checkpoints_; }
  const BlockSupply& blocks() const { return blocks_; }
  SpaceReserve& space_reserve() { return space_reserve_; }
  QueueTags& queue_tags() { return tag_backfill_; }
  QueueFormats& queue_formats() { return queue_formats_; }
  QueueRepair& queue_repair() { return queue_repair_; }

  Result<Step> write_out(protocol::Instant now) override;
  std::optional<protocol::Instant> next_write_out() const override;
  bool wants_write_out() const override { return shard_.progress.wants_write_out(); }
  std::unique_ptr<Chore> next_chore(protocol::Instant now) override;
  Result<void> finish(std::unique_ptr<Chore> chore) override;
  ConcurrentWork* concurrent_work() override { return this; }

 private:
  void set_concurrent(bool enabled) override;
  bool wants_background_sync() const override;
  Result<void> background_sync() override;
  std::unique_ptr<Chore> next_allocation(protocol::Instant now) override;
  bool allocates_concurrently() const;
  std::int64_t reserved_log_bytes() const;
  std::unique_ptr<StoreChore> allocation_chore();

  bool is_backing_off() const;
  std::uint32_t chore_facts() const;
  /// Null if this kind has nothing to do.
  std::unique_ptr<StoreChore> make_chore(ChoreKind kind);
  std::unique_ptr<StoreChore> invalidating_copies(std::unique_ptr<StoreChore> chore);
  std::unique_ptr<StoreChore> removal_chore();
  std::unique_ptr<StoreChore> slice_map_chore();
  std::unique_ptr<StoreChore> checkpoint_chore();
  void mark_idle(protocol::Instant now);

  OpenShard& shard_;
  std::unique_ptr<LogWriter> writer_;
  SpaceReserve space_reserve_{shard_.files};
  BlockSupply blocks_{shard_, space_reserve_};
  QueueWriteOut queue_write_out_{shard_};
  TagBackfill tag_backfill_{shard_.state, shard_.queues, queue_write_out_};
  QueueRepair queue_repair_;
  QueueFormats queue_formats_{{shard_.files, shard_.state, shard_.geometry, shard_.identity.seed,
                               shard_.options.queue_rebuild_step_bytes, shard_.options.queue_seek_bytes},
                              shard_.queues,
                              shard_.progress};
  DeadFiles dead_files_;
  QueueTrim queue_trim_{shard_.queues, shard_.state};
  QueueCopies queue_copies_{shard_};
  SliceDigests slice_digests_{shard_};
  Checkpointer checkpoints_;
  bool is_concurrent_ = false;
  bool wrote_queues_last_ = false;
  const Chore* running_chore_ = nullptr;       // from next_chore()
  const Chore* running_allocation_ = nullptr;  // from blocks_, on either thread
  protocol::Instant now_{};                    // of the last next_chore
  std::optional<protocol::Instant> retry_at_;  // the disk was full: nothing grows before

  LogPosition idle_end_ = shard_.opened_at;
  protocol::Instant idle_since_{};
  LogPosition marked_end_ = shard_.opened_at;
};

}  // namespace braid::storage

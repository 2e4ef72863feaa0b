#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "protocol/base/bytes.h"
#include "protocol/base/clock.h"
#include "protocol/base/recycled_memory.h"
#include "protocol/base/result.h"
#include "storage/batches/placement.h"
#include "storage/batches/read_budget.h"
#include "storage/env/mapping_set.h"
#include "storage/files/file_position.h"
#include "storage/space/purpose.h"
#include "storage/space/reservation.h"
#include "storage/space/segment_policy.h"
#include "storage/types.h"

/// What the broker sees of a shard's storage, whatever the layout on disk. docs/internals/storage.md tells the story;
/// the rules below are those of store_contract_test, which every implementation passes.
namespace braid::storage {

using protocol::Bytes;
using protocol::ByteView;
using protocol::Result;

class BackgroundWork;
class LogStore;
class MappingCache;

/// Who a partition is. The id, never the name, decides: a topic made again under an old name is another one.
struct PartitionSpec {
  TopicId topic;
  std::string name;  // [a-zA-Z0-9._-]{1,249}, checked by the caller: becomes a directory
  QueueId queue;
  Offset start;  // the first offset it will hold
};

/// What a partition is now. Borrowed from the store: valid until the next call on the lane.
struct PartitionView {
  TopicId topic;
  std::string_view name;
  QueueId queue;
  Offset start;                        // moves up by trim() once that is synced
  Offset end;                          // the next offset to be assigned
  std::int64_t size_bytes = 0;         // of its batches, from the log file on that the start lies in
  std::span<const EpochStart> epochs;  // rising; of records that are there
  Offset kept_as_of;                   // keep_state()'s, or the start
  ByteView kept_state;
  Offset compacted_end = {};  // compaction has removed the aborted records below it
};

/// acks are due when the log is synced beyond the entry, or when it is written: see flush_policy.h for who asks what.
enum class Durability : std::uint8_t { kWritten, kSynced };

struct BatchLoan;

struct Batch {
  ByteView bytes;  // one valid record batch; base offset and leader epoch are stamped into the copy
  LeaderEpoch epoch;
  std::span<const std::int64_t> tag_hashes;  // one an offset, or empty: no tags
  Durability durability = Durability::kSynced;
  protocol::WallTime now;
  SegmentPolicy segments = {};      // used by the partition layout
  const BatchLoan* loan = nullptr;  // lets the store copy the bytes later, on another thread
};

/// The records [base, end) are acknowledged when progress() has reached `end_position`.
struct Appended {
  Offset base;
  Offset end;
  LogPosition position;
  LogPosition end_position;
};

struct Created {
  PartitionId partition;
  LogPosition end_position;  // may be answered when synced beyond it
};

/// How far the log has come. Both numbers only grow; synced <= written.
struct Progress {
  LogPosition written;
  LogPosition synced;
  bool failed = false;           // a write or sync failed: neither number moves again, and the process should end
  bool waits_for_space = false;  // appended entries cannot be written until the disk has space again
};

struct ReadRequest {
  Offset from;
  Offset end;                                   // exclusive: what the reader may see, e.g. the high watermark
  std::size_t bytes_max = 0;                    // the first batch is returned even when it is larger
  std::optional<std::int64_t> timestamp_min{};  // batches without such a record or a later one may be passed over
  LogPosition position_end{INT64_MAX};          // a shared log leaves out the batches from here on, except the first
};

/// A read decided on the lane and done anywhere. Plain data; may be dropped at any time, and must not outlive the
/// store.
struct ReadPlan {
  PartitionId partition = {};
  ReadRequest request = {};
  std::uint64_t generation = 0;             // of the partition: a cut in between makes the read stale
  bool from_memory = false;                 // as it looks now, the read does not wait for the disk
  std::shared_ptr<const void> source = {};  // the implementation's
  LogStore* store = nullptr;                // set by a caller that mixes the plans of several stores
  MappingCache* mappings = nullptr;         // set by a caller that accepts batches in file mappings
  bool avoids_disk = false;       // set by a caller that cannot wait: stale_read if from_memory no longer holds
  Offset segment_end{INT64_MAX};  // of the relocated segment that is read; the records after it need another plan
};

/// The offsets [base, end) of a batch.
struct BatchOffsets {
  Offset base;
  Offset end;
};

/// Whole batches in offset order; the first may begin before the requested offset. They point into `memory`, or, if
/// `files` is not empty, into those mappings, which user space may read only as mapped_file.h says.
/// Offsets may have gaps (compaction): the first batch is the first that ends after the requested offset.
struct ReadBatches {
  protocol::RecycledBytes memory;
  protocol::RecycledVector<ByteView> batches;
  bool limited = false;  // read_many() left batches out to stay within a limit
  MappingSet files = {};
  protocol::RecycledVector<BatchOffsets> offsets = {};  // of each batch, if they are mapped
};
using ReadResults = protocol::RecycledVector<Result<ReadBatches>>;

/// Drops the batches that the budget does not admit, and charges it for the rest.
void apply_budget(ReadBatches& read, std::size_t partition_bytes_max, ReadBudget& budget);

/// The epoch that begins at the new end of a truncated or reset log, in the same atomic change. It is ignored unless it
/// is above the last remaining epoch, and the log ends exactly where it was asked to.
using NextEpoch = std::optional<LeaderEpoch>;

/// One shard's log and its partitions.
///
/// Threads: everything belongs to the lane except what says otherwise. Nothing on the lane waits for the disk; truncate
/// and reset may. A store that has failed refuses appends and control operations with StorageErrc::failed, and still
/// reads.
class LogStore {
 public:
  LogStore() = default;
  virtual ~LogStore() = default;
  LogStore(const LogStore&) = delete;
  LogStore& operator=(const LogStore&) = delete;

  /// partition_exists if (topic, queue) is there; not_yet, disk_full when there is no room even for essentials.
  virtual Result<Created> create(const PartitionSpec& spec) = 0;
  /// Gone at once for every call; its bytes go when no file needs them. Returns when it may be answered.
  virtual Result<LogPosition> remove(PartitionId partition) = 0;
  virtual std::optional<PartitionId> find(const TopicId& topic, QueueId queue) const = 0;
  virtual std::vector<PartitionId> partitions() const = 0;
  /// Checked to exist.
  virtual PartitionView view(PartitionId partition) const = 0;

  /// Any thread. Room for entries of `bytes` in all (entry_bytes() of each batch): after it append can't fail. not_yet:
  /// ask again when progress has moved or a chore has finished. disk_full, too_large, failed.
  virtual Result<Reservation> reserve(std::size_t bytes, Purpose purpose) = 0;
  /// What a batch of this size takes of a reservation. Any thread.
  virtual std::size_t entry_bytes(std::size_t batch_bytes) const = 0;
  /// Of one file of the log, constant: no entry is larger, and a partition's first record keeps so much. Any thread.
  virtual std::int64_t file_bytes() const = 0;
  /// Assigns the offsets [end, end + last offset delta + 1). The partition exists and the reservation suffices:
  /// checked.
  virtual Appended append(PartitionId partition, const Batch& batch, Reservation& reservation) = 0;

  /// Appends a replicated batch at `base`, which must not be below the end. Reserves its own
  /// space and fails like reserve(). A gap before the batch is covered as by skip_to(), even if the batch is refused.
  Result<Appended> append_at(PartitionId partition, Offset base, const Batch& batch, Purpose purpose);
  /// Raises the end over offsets that compaction has removed from another replica. They are stored as gap batches
  /// (gap_batch.h) with the timestamp and settings of `next`, the batch that follows. Fails like reserve().
  Result<LogPosition> skip_to(PartitionId partition, Offset end, const Batch& next, Purpose purpose);

  /// Records from here on are written in `epoch`, which is above all before.
  virtual Result<LogPosition> start_epoch(PartitionId partition, LeaderEpoch epoch) = 0;
  /// Drops the batches at or above `end`, whole: one that holds `end` goes too, down to the start. offset_out_of_range
  /// above the end or below the start. Reads planned before become stale.
  virtual Result<LogPosition> truncate(PartitionId partition, Offset end, NextEpoch epoch = {}) = 0;
  /// Drops all records, epochs and kept state. The log then starts and ends at `start`, which may be any offset. Reads
  /// planned before become stale. Until the result is synced, a crash may leave any contiguous part of the old log.
  virtual Result<LogPosition> reset(PartitionId partition, Offset start, NextEpoch epoch = {}) = 0;
  /// Moves the log start up, to any offset up to the end; at or below the start nothing happens. Readers see it when it
  /// is synced.
  virtual Result<LogPosition> trim(PartitionId partition, Offset start) = 0;

  /// offset_out_of_range below the start (a new one counts at once) or above the end. At most what is written is seen.
  virtual Result<ReadPlan> plan_read(PartitionId partition, const ReadRequest& request) = 0;
  /// Any thread; may wait for the disk if the plan is not of the tail. corrupt when the first batch is damaged, not_yet
  /// when its place in the log has to be found anew: ask again when a chore has finished. A later one only ends the
  /// read. stale_read when there was a cut since, offset_out_of_range when the offset was trimmed away.
  virtual Result<ReadBatches> read(const ReadPlan& plan) = 0;
  /// Any thread. Like read() for each plan, but returns only the batches that the budget admits, and lets the store
  /// merge the I/O of different partitions. There is one result for each plan.
  virtual ReadResults read_many(std::span<const ReadPlan> plans, ReadBudget budget);
  /// Set if the batch at this offset would be read from a file that partitions share. Never waits for the disk.
  virtual std::optional<Placement> estimate_placement(PartitionId /*partition*/, Offset /*from*/) const {
    return std::nullopt;
  }
  /// Any thread. Where a recent read from this offset met a corrupt batch, if the store knows. Never waits for the
  /// disk.
  virtual std::optional<FilePosition> find_damage(PartitionId /*partition*/, Offset /*from*/) const {
    return std::nullopt;
  }
  /// Where to begin reading for the first record with this timestamp or a later one: at or before its batch, and not
  /// far before. The end if surely none. Never waits for the disk.
  virtual Offset find_time(PartitionId partition, std::int64_t timestamp) const = 0;

  /// Keeps bytes that the caller derived from the records below `as_of` (producers, transactions) with the checkpoint
  /// and in snapshots, so that after a restart it needs to read the partition from kept_as_of only. Replaces the
  /// earlier.
  virtual void keep_state(PartitionId partition, Offset as_of, ByteView state) = 0;

  /// Any thread.
  virtual Progress progress() const = 0;
  /// Any thread: everything appended so far is synced soon, whatever its durability asked.
  virtual void request_sync() = 0;

  /// Any thread. What the writer and maintenance must do for this store.
  virtual BackgroundWork& background() = 0;
};

}  // namespace braid::storage

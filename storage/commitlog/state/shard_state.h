#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "protocol/base/bytes.h"
#include "storage/commitlog/format/commit_log_format.h"
#include "storage/commitlog/format/control_entry.h"
#include "storage/commitlog/format/log_geometry.h"
#include "storage/commitlog/format/partition_record.h"
#include "storage/commitlog/state/partition_index.h"
#include "storage/commitlog/state/shard_partition.h"
#include "storage/files/file_drops.h"
#include "storage/types.h"

namespace braid::storage {

/// A removed partition of which the queue's directory may still be there.
struct Removal {
  TopicId topic = {};
  QueueId queue = {};
  std::string name = {};
  LogPosition entry_end = {};  // of the entry that says so
  bool topic_gone = false;     // it was the topic's last
};

/// All that a shard knows, as a function of its log's entries: apply() is the only way in which they change it, when
/// they are appended and when they are replayed. (What the layer above keeps with a partition is not the log's.)
///
/// The lane's. It never touches a file.
class ShardState {
 public:
  explicit ShardState(LogGeometry geometry) : geometry_(geometry) {}

  /// Effects of one entry, the next in the log. `tags`: of a batch, one an offset or none. `synced`: how far the log
  /// is.
  void apply(const EntryHeader& header, ByteView payload, std::span<const std::int64_t> tags, LogPosition synced);

  std::optional<PartitionId> find(const TopicId& topic, QueueId queue) const;
  ShardPartition* partition(PartitionId id);
  const ShardPartition* partition(PartitionId id) const;
  const std::map<PartitionId, ShardPartition>& partitions() const { return partitions_; }
  std::map<PartitionId, ShardPartition>& partitions() { return partitions_; }
  std::vector<PartitionId> partition_ids() const { return index_.ids(); }
  PartitionRecordView record(const ShardPartition& partition) const;

  /// The first positions of the log files that are there, with or without slices of partitions.
  const std::set<LogPosition>& files() const { return log_files_; }
  /// The files whose slice map is on disk, with the CRC of that map.
  const std::map<LogPosition, std::uint32_t>& sealed() const { return sealed_; }
  void seal(LogPosition file, std::uint32_t map_crc) {
    if (log_files_.contains(file)) sealed_[file] = map_crc;
  }
  /// The groups of files whose digest is on disk.
  std::set<LogPosition>& digests() { return digests_; }
  const std::set<LogPosition>& digests() const { return digests_; }
  /// The sum of the file's slices that reach the decided start of their partition.
  SliceTotals living_in(LogPosition file) const;
  /// Said to be freed.
  const std::set<LogPosition>& freed() const { return freed_; }
  /// An entry says that the file was freed, or a complete snapshot behind it does not keep it: it may be missing.
  bool may_be_missing(LogPosition file) const {
    return freed_.contains(file) || (file < geometry_.file_of(snapshot_position_) && !kept_.contains(file));
  }
  std::list<Removal>& removals() { return removals_; }
  const std::list<Removal>& removals() const { return removals_; }
  /// The slices forget dropped records at once. This remembers their files until the cleaner has stored its deadlines.
  FileDrops& drops() { return drops_; }
  const FileDrops& drops() const { return drops_; }
  std::uint32_t incarnation() const { return incarnation_; }
  std::int64_t append_time() const { return append_time_; }

  /// If set, it is called before an entry changes or removes a partition.
  std::function<void(const ShardPartition&)> before_change;

  /// From a checkpoint.
  void restore(std::uint32_t incarnation, std::int64_t append_time);
  ShardPartition& restore(const PartitionRecord& record, ConsumeQueue queue);
  void restore_file(LogPosition file) { log_files_.insert(file); }
  /// Called once, when all slices have been restored.
  void count_restored_slices();

 private:
  ShardPartition& create(const TopicId& topic, QueueId queue, Offset start);
  /// The one that an entry speaks of; made provisionally when nothing was heard of it.
  ShardPartition& spoken_of(const EntryHeader& header);
  void announce_change(const ShardPartition& partition) const {
    if (before_change) before_change(partition);
  }
  void apply_batch(const EntryHeader& header, std::span<const std::int64_t> tags);
  void apply_created(const EntryHeader& header, ByteView payload);
  void apply_removed(const EntryHeader& header);
  void apply_start_moved(const EntryHeader& header, ByteView payload, LogPosition synced);
  void apply_truncated(const EntryHeader& header);
  void truncate(ShardPartition& of, Offset end);
  void reset(ShardPartition& of, Offset start);
  void apply_incarnation(const EntryHeader& header);
  void apply_snapshot(const EntryHeader& header, ByteView payload);
  void complete_snapshot(const std::vector<LogPosition>& files);
  void apply_record(const PartitionRecord& record);
  void erase(PartitionId id, LogPosition entry_end);
  void note_drop(const ShardPartition& of, Offset from, LogPosition entry_end);
  void append_slice(ShardPartition& of, const Slice& batch);
  void free_file(LogPosition file);
  /// Adds the slices whose last offset is in [from, end) to the living totals, or subtracts them if `sign` is -1.
  void count_slices(ShardPartition& of, Offset from, Offset end, int sign);

  const LogGeometry geometry_;
  std::map<PartitionId, ShardPartition> partitions_;
  PartitionIndex index_;  // into partitions_
  std::uint32_t next_id_ = 1;
  std::set<LogPosition> log_files_;
  std::map<LogPosition, std::uint32_t> sealed_;
  std::set<LogPosition> digests_;
  std::map<LogPosition, SliceTotals> living_;  // by file
  std::set<LogPosition> freed_;
  std::set<LogPosition> kept_;  // files that the newest complete snapshot keeps
  LogPosition snapshot_position_;
  std::list<Removal> removals_;
  FileDrops drops_;
  std::uint32_t incarnation_ = 0;
  std::int64_t append_time_ = 0;
  bool has_met_placeholder_ = false;  // only a replay can

  /// A snapshot as far as it came.
  struct Listing {
    LogPosition first_piece;
    std::int64_t pieces = 0;
  };
  std::optional<Listing> listing_;
  std::uint32_t listing_count_ = 0;  // see ShardPartition::listed_in
};

}  // namespace braid::storage

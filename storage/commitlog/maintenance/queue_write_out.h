#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <vector>

#include "storage/commitlog/maintenance/store_chores.h"
#include "storage/commitlog/open_shard.h"
#include "storage/commitlog/state/checkpoint_encoder.h"
#include "storage/limits.h"

namespace braid::storage {

/// A replica that copies a compacted partition receives offsets without records. Until its own compaction removes them,
/// they stay in memory if their units would take far more space in the files.
bool is_mostly_gaps(const ConsumeQueue& queue);

/// Moves units from full queues in memory to their files. Each write-out fsyncs its files, so they happen in rounds:
/// a round begins when enough has accumulated, in memory or in file bytes, and covers the queues that are full then.
/// A queue that relocation has left far into a file waits, within a bound, because relocation will soon empty it again.
/// If all queues together exceed their memory, the longer ones count as full too. Used by the lane.
class QueueWriteOut {
 public:
  /// The shard must outlive this object.
  explicit QueueWriteOut(OpenShard& shard);

  /// After an append of `units` records to a queue that had `from_bytes` waiting in memory.
  void grown(const ShardPartition& partition, std::size_t from_bytes, std::int64_t units);
  /// Corrects the running total, which does not follow deletions.
  void measured(WaitingQueues waiting) { waiting_ = waiting; }
  /// Whether write-out is so far behind that appends should wait for it.
  bool is_overloaded() const { return gathered_bytes_ > kQueueBacklogBytesMax; }
  /// Makes the next write-out the last one. The final checkpoint holds the rest far more compactly.
  void close() { is_closing_ = true; }
  /// Null: there is nothing to write.
  std::unique_ptr<StoreChore> next_chore();

 private:
  struct Item {
    PartitionId partition;
    std::shared_ptr<const PartitionIdentity> identity;
    Offset begin;  // files that lie wholly below it go
    QueueWrite units;
    bool is_partial = false;  // a size limit left synced units behind
  };

  bool is_full(const ShardPartition& partition) const;
  void begin_round_if_due();
  void add_longer_queues();
  void defer_mostly_unused();
  /// Maintenance thread. Writes the units of several queues, then fsyncs their files together.
  Result<void> write(const std::vector<Item>& items) const;
  void finish(const std::vector<Item>& items, bool disk_full);

  OpenShard& shard_;
  std::set<PartitionId> full_;      // for the next round; may name removed partitions, and those just written
  std::vector<PartitionId> round_;  // what is left of the current round
  WaitingQueues waiting_;
  std::size_t full_bytes_;           // in the current round, a queue with more than this in memory is full
  PartitionId next_shortened_ = {};  // where add_longer_queues() continues
  // Appended since the last round began.
  std::size_t gathered_bytes_ = 0;
  std::int64_t gathered_units_ = 0;
  bool is_behind_ = false;         // the current round began late by another whole round
  bool exceeds_deferral_ = false;  // in the current round, mostly unused queues take too much memory to wait
  bool is_closing_ = false;
  bool is_closed_ = false;
};

}  // namespace braid::storage

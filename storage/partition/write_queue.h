#pragma once

#include <boost/container/small_vector.hpp>
#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <unordered_set>
#include <vector>

#include "storage/partition/partition_log.h"

namespace braid::storage {

/// What one group adds to one partition.
struct PartitionWrite {
  std::shared_ptr<PartitionLog> log;
  boost::container::small_vector<ByteView, 2> batches = {};  // RecentBatches owns the bytes
  std::size_t written = 0;                                   // of the batches
  SegmentPolicy policy = {};
  protocol::WallTime now = {};
  std::optional<KeptState> kept = {};
};

/// An operation that takes effect through the catalog.
struct PartitionChange {
  enum class Kind : std::uint8_t { kCreate, kRemove, kStartEpoch, kTrim, kTruncate, kReset, kCommit };
  Kind kind = Kind::kCreate;
  std::shared_ptr<PartitionLog> log;
  Offset offset = {};
  LeaderEpoch epoch = LeaderEpoch{-1};  // begins at the offset if it is above the last one
};

/// The unit of group commit. The writer performs all its writes, and then all its changes, at most one per partition.
struct WriteGroup {
  std::vector<PartitionWrite> writes;
  std::vector<PartitionChange> changes;
  LogPosition end;
  bool has_sync_writes = false;
  bool has_async_writes = false;
};

/// Passes operations from the lane to the writer. There is no shared log, so a LogPosition is just the number of bytes
/// reserved for all operations since the store was opened. WriteBudget bounds the queue. Thread-safe.
class WriteQueue {
 public:
  /// Kept by the lane for each partition, to find its PartitionWrite without a lookup.
  struct Slot {
    std::size_t index = 0;
  };

  /// Each returns the position after the operation.
  LogPosition append(const std::shared_ptr<PartitionLog>& log, Slot& slot, ByteView stamped, const Batch& batch);
  LogPosition change(PartitionChange operation);
  void keep(const std::shared_ptr<PartitionLog>& log, Slot& slot, KeptState kept);
  /// Later operations are performed only after the changes so far are durable.
  void end_group();

  bool empty() const;
  /// The position after the last operation.
  LogPosition end() const;
  /// How many batches have asked for an fsync since the store was opened.
  std::int64_t durable_batches() const;
  std::list<WriteGroup> take();

 private:
  WriteGroup& group_for(const PartitionLog& log);
  PartitionWrite& write_for(const std::shared_ptr<PartitionLog>& log, Slot& slot);
  LogPosition advance(std::size_t batch_bytes);

  mutable std::mutex mutex_;
  std::list<WriteGroup> groups_;
  std::unordered_set<std::string> changed_;  // directories that have a change in the last group
  bool is_group_ended_ = false;
  LogPosition end_;
  std::int64_t durable_batches_ = 0;
};

}  // namespace braid::storage

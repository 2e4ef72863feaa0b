#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>

#include "storage/partition/catalog.h"
#include "storage/segment/segment.h"
#include "storage/space/segment_policy.h"

namespace braid::storage {

/// The files of one partition, as far as the writer has come. Its offsets have no gaps. An empty partition may have no
/// segment, and on a full disk no directory; the next append creates them.
///
/// Const functions are thread-safe and never wait for the disk. The others belong to the writer, and may be repeated
/// after a full disk.
class PartitionLog {
 public:
  /// Takes `list` in place of entry.segments. The cache must outlive the log.
  PartitionLog(FileCache& cache, CatalogEntry entry, SegmentList list = {});

  const std::string& directory() const { return state_.directory; }
  std::shared_ptr<const SegmentList> segments() const;
  /// The offset after the last written batch.
  Offset end() const;
  /// The current state. It may be committed once the segments have been synced.
  CatalogEntry snapshot() const;

  /// Creates the directory and the first segment. They are durable after sync_directory() and a sync of the segment.
  Result<void> create_files();
  Result<void> sync_directory();
  /// Updates leader-epoch-checkpoint, unless the disk is full.
  Result<void> write_epochs();

  struct Written {
    std::shared_ptr<Segment> segment;
    std::size_t batches = 0;
    bool rolled = false;
  };
  /// Appends as many of the batches as belong in one segment, at least one.
  Result<Written> append(std::span<const ByteView> batches, const SegmentPolicy& policy, protocol::WallTime now);

  // These change only the state in memory, so that the catalog can be updated before any file is.
  void keep(KeptState kept);
  void start_epoch(LeaderEpoch epoch, Offset start);
  void trim(Offset start);
  Result<void> begin_truncation(Offset new_end);
  void reset(Offset start);  // of a log without segments
  void mark_removed();

  /// Durably truncates and deletes the files after begin_truncation().
  Result<void> finish_truncation();
  /// The segments that trim() has dropped. The caller deletes them.
  SegmentList take_dropped();

  /// Incremented by the lane when it truncates or removes the partition, which makes planned reads stale.
  std::atomic<std::uint64_t> generation{0};
  /// The bytes appended by the lane minus those the writer has dropped.
  std::atomic<std::int64_t> size_bytes{0};

 private:
  Result<void> roll();
  std::size_t count_fitting(std::span<const ByteView> batches, const SegmentPolicy& policy,
                            protocol::WallTime now) const;
  void drop_outside(std::size_t keep_begin, std::size_t keep_end);

  FileCache& cache_;

  // The writer changes these under the mutex and reads them without it.
  mutable std::mutex mutex_;
  CatalogEntry state_;  // without segments
  std::shared_ptr<const SegmentList> segments_;
  std::optional<SegmentInfo> truncated_;  // what the last segment is about to become

  // The writer's.
  SegmentList dropped_;
  bool must_roll_ = false;
  std::optional<protocol::WallTime> active_since_;  // for rolling by the clock
};

}  // namespace braid::storage

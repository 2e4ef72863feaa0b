#pragma once

#include <cstdint>
#include <vector>

#include "storage/cleaner/job/segment_commits.h"
#include "storage/cleaner/job/store_access.h"
#include "storage/env/sync_watch.h"

namespace braid::storage {

/// One partition's part of a relocation.
struct PartitionMove {
  SurveyedPartition partition = {};
  Offset boundary = {};            // the planned one
  std::int64_t planned_bytes = 0;  // about; it keeps the memory of a small move small
  std::vector<Bytes> batches =
      {};                       // whole ones that were read in advance, from the partition's boundary at that time on
  std::int64_t held_bytes = 0;  // the memory that they take
  Offset read_end = {};         // the offset after them
  bool is_readable = true;

  void hold(const protocol::RecordBatch& batch);
  void release() {
    batches.clear();
    held_bytes = 0;
  }
};

/// Copies partitions one after the other and commits them together, so that they share their fsyncs.
class RelocationRun {
 public:
  /// The argument must outlive this object.
  RelocationRun(StoreAccess& access, std::int64_t now_ms) : access_(access), now_ms_(now_ms) {}

  /// Copies the move's batches and, if they reach its boundary, the later ones that are old enough. Stops early when
  /// the step is over. Each partition may be copied once in a run.
  Result<Work> copy(PartitionMove& move);
  bool is_full() const { return commits_.is_full(); }
  Result<void> commit() { return commits_.commit(); }

 private:
  struct Copy {
    SurveyedPartition partition;
    std::vector<RelocatedSegment> segments;
    Cut boundary;
    std::int64_t bytes = 0;
    bool was_swept = false;  // the partition had no uncommitted files before
  };

  /// On the lane.
  Result<LogPosition> record(const Copy& copy);

  StoreAccess& access_;
  const std::int64_t now_ms_;
  SyncWatch watch_{access_.store().relocated_files().file_system()};
  SegmentCommits commits_{access_};
};

}  // namespace braid::storage

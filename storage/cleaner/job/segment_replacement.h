#pragma once

#include <functional>
#include <vector>

#include "storage/cleaner/job/segment_commits.h"
#include "storage/cleaner/job/store_access.h"
#include "storage/env/sync_watch.h"
#include "storage/relocation/relocated_writer.h"

namespace braid::storage {

/// Segments of a partition's next generation that take the place of a range of its records. One catalog entry commits
/// them, so a crash leaves the old or the new. Uncommitted files are swept once this object is gone.
class SegmentReplacement {
 public:
  /// `access` must outlive this object, and the partition must have no other replacement.
  SegmentReplacement(StoreAccess& access, const SurveyedPartition& partition, SegmentRolling rolling = {});
  ~SegmentReplacement() { access_.end_replacement(target_.key); }
  SegmentReplacement(const SegmentReplacement&) = delete;
  SegmentReplacement& operator=(const SegmentReplacement&) = delete;

  RelocatedWriter& writer() { return writer_; }
  /// Closes the segments and adds them to `commits`. The functions are those of SegmentCommits::Change, and must keep
  /// this object alive.
  Result<void> finish(SegmentCommits& commits, std::function<Result<LogPosition>()> record,
                      std::function<void()> on_durable = {});
  /// After finish(): puts the segments in the place of [begin, end), which splits no live part of a relocated segment.
  void apply(RelocationEntry& entry, Offset begin, Offset end) const;

 private:
  StoreAccess& access_;
  const RelocationEntry target_;  // names the new files
  const SyncWatch watch_{access_.store().relocated_files().file_system()};
  RelocatedWriter writer_;
  std::vector<RelocatedSegment> written_;
};

}  // namespace braid::storage

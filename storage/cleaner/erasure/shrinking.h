#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "storage/cleaner/compaction/compaction.h"
#include "storage/cleaner/deadlines/segment_deadlines.h"
#include "storage/cleaner/job/cleaner_job.h"
#include "storage/cleaner/job/segment_replacement.h"
#include "storage/cleaner/job/store_access.h"

namespace braid::storage {

/// Erases deleted batches from segments that have reached their deadline (SegmentDeadlines). It copies the rest of such
/// a segment into new relocated ones, which one catalog entry puts in its place, so a crash leaves the old or the new.
/// No file is changed in place. The partitions that a step completes are committed together. An error is reported and
/// confined to its partition, unless it concerns that commit.
class ShrinkingJob final : public CleanerJob {
 public:
  /// The arguments must outlive this object.
  ShrinkingJob(StoreAccess& access, const CompactionJob& compaction) : access_(access), compaction_(compaction) {}

  std::string_view activity() const override { return "erasing deleted records"; }
  /// Notes new deletions. After a retention check, it replaces the waiting segments with those that are due.
  Result<void> run_round(const CleanerRound& round) override;
  void clock_jumped(std::int64_t from_ms, std::int64_t to_ms) override;
  bool has_work() const override { return copy_ || !waiting_.empty(); }
  /// Leaves the partition that is being compacted to the next check. Compaction in turn leaves out the one being
  /// shrunk.
  Result<void> step(std::int64_t now_ms) override;

  /// The deleted bytes in segments that were more than one check past their deadline in the latest round.
  std::int64_t overdue_bytes() const;
  const std::map<std::string, std::int64_t>& overdue_bytes_by_topic() const { return overdue_bytes_; }

 private:
  struct Task {
    SurveyedPartition partition;
    Span span;
  };
  struct Copy : Task {
    std::int64_t begun_ms = 0;
    Offset position;
    std::shared_ptr<SegmentReplacement> segments;
  };

  Result<void> begin(Task& task, std::int64_t now_ms);
  Result<Work> copy_batches(SegmentCommits& commits);
  /// On the lane.
  Result<LogPosition> record(const Copy& copy);

  StoreAccess& access_;
  const CompactionJob& compaction_;
  SegmentDeadlines deadlines_;
  std::deque<Task> waiting_;  // earliest deadline first
  std::optional<Copy> copy_;
  std::map<std::string, std::int64_t> overdue_bytes_;
  std::int64_t next_warning_ms_ = 0;
};

}  // namespace braid::storage

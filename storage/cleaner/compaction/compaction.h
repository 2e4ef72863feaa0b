#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string_view>

#include "storage/cleaner/compaction/compaction_check.h"
#include "storage/cleaner/compaction/compaction_holes.h"
#include "storage/cleaner/compaction/compaction_pass.h"
#include "storage/cleaner/job/cleaner_job.h"
#include "storage/cleaner/job/partition_queue.h"
#include "storage/cleaner/job/store_access.h"

namespace braid::storage {

/// Compacts the partitions that are due, one after the other and in steps. A partition takes as many passes as the key
/// memory requires. The partitions that a step completes are committed together. An error is reported and confined to
/// its partition, unless it concerns that commit.
class CompactionJob final : public CleanerJob {
 public:
  /// The argument must outlive this object.
  explicit CompactionJob(StoreAccess& access) : access_(access) {}

  std::string_view activity() const override { return "compaction"; }
  /// A check for compaction replaces the waiting partitions with the compacted ones of the survey.
  Result<void> run_round(const CleanerRound& round) override;
  void clock_jumped(std::int64_t /*from_ms*/, std::int64_t /*to_ms*/) override;
  bool has_work() const override { return partition_ || !queue_.empty(); }
  Result<void> step(std::int64_t now_ms) override;
  /// The earliest time at which a check may find work, unless records or settings have changed since the last one.
  std::int64_t due_ms() const { return has_work() ? 0 : due_ms_; }
  /// The partition whose records compaction is moving into segments. It must not be relocated meanwhile.
  std::optional<PartitionId> moved_partition() const;
  std::optional<PartitionId> current_partition() const {
    return partition_ ? std::optional(partition_->id) : std::nullopt;
  }

 private:
  /// Both return kDone when nothing remains to be done for the current partition.
  Result<Work> check(std::int64_t now_ms);
  Result<Work> compact(std::int64_t now_ms, SegmentCommits& commits);
  void cancel();
  /// `is_settled` if its check has found nothing to do.
  void drop_partition(bool is_settled = false);

  StoreAccess& access_;
  PartitionQueue queue_;
  CompactionPass::Options options_;
  std::map<PartitionId, CompactionHoles> holes_;  // of the current partition, and of those that have any
  std::int64_t due_ms_ = 0;

  // The current partition, which is first checked and then compacted.
  std::optional<SurveyedPartition> partition_;
  std::optional<CompactionCheck> check_;
  std::optional<Offset> due_end_;
  std::unique_ptr<CompactionPass> pass_;
};

}  // namespace braid::storage

#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/cleaner/compaction/compaction.h"
#include "storage/cleaner/job/cleaner_job.h"
#include "storage/cleaner/job/partition_queue.h"
#include "storage/cleaner/job/store_access.h"
#include "storage/cleaner/plan/relocation_plan.h"
#include "storage/cleaner/relocation/relocation_run.h"

namespace braid::storage {

/// Moves the planned records, and those older than commitlog.relocate.after.ms, from the CommitLog into segments.
/// Batches are copied byte for byte. Each step commits what it has copied.
///
/// Planned records move in a sweep, which reads the log once, in position order, for all partitions together. It holds
/// their batches in memory. Whenever that is full, it writes the partitions that hold the most, each in one piece.
class RelocationJob final : public CleanerJob {
 public:
  /// The arguments must outlive this object.
  RelocationJob(StoreAccess& access, const CompactionJob& compaction) : access_(access), compaction_(compaction) {}

  std::string_view activity() const override { return "relocation"; }
  /// Replaces the remaining work with the moves of the plan.
  void schedule(const Survey& survey, const Plan& plan);
  bool has_work() const override { return has_planned_work() || !by_age_.empty(); }
  /// A file is freed only when all its planned moves are done, so a plan is completed before it is replaced.
  bool has_planned_work() const { return !planned_.empty() || !sweep_.empty(); }
  /// Leaves out the partition that compaction is moving, until the next plan. An error drops the remaining work.
  Result<void> step(std::int64_t now_ms) override;
  /// The partitions that could not be read or written since the last call.
  std::vector<PartitionId> take_failed() { return std::exchange(failed_, {}); }

 private:
  struct Target {
    Offset boundary;
    std::int64_t bytes = 0;
  };

  Result<void> begin_sweep();
  void begin_reading(PartitionMove& move);
  std::int64_t held_bytes() const;
  Result<void> read_further();
  Result<Work> copy(RelocationRun& run, PartitionMove& move);
  Result<void> copy_fullest(RelocationRun& run);
  Result<void> copy_by_age(RelocationRun& run);
  void cancel();

  StoreAccess& access_;
  const CompactionJob& compaction_;
  PartitionQueue planned_;
  std::map<PartitionId, Target> targets_;  // of planned_ and sweep_
  std::list<PartitionMove> sweep_;
  std::vector<StoreAccess::JointScan> scans_;  // fill sweep_, whose elements stay until all of them have ended
  std::int64_t sweep_bytes_ = 0;               // planned for sweep_
  std::int64_t held_bytes_max_ = 0;
  std::int64_t bytes_left_ = 0;  // that the planned moves may still read
  bool moves_part_of_file_ = false;
  bool needs_reserve_ = false;
  bool found_disk_full_ = false;
  PartitionQueue by_age_;
  std::vector<PartitionId> failed_;
};

/// Appends the catalog's live entries again and deletes the older ones.
Result<void> rewrite_catalog(StoreAccess& access);

}  // namespace braid::storage

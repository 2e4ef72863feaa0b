#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "storage/cleaner/partition_queue.h"
#include "storage/cleaner/relocation_plan.h"
#include "storage/cleaner/relocation_run.h"
#include "storage/cleaner/store_access.h"

namespace braid::storage {

/// Moves the planned records, and those older than commitlog.relocate.after.ms, from the CommitLog into segments.
/// Batches are copied byte for byte. Each step commits what it has copied.
///
/// Planned records move in passes. A pass reads the same fraction of many partitions into memory, which takes one sweep
/// over a part of the log, and then writes each partition's share in one piece.
class RelocationJob {
 public:
  /// The argument must outlive this object.
  explicit RelocationJob(StoreAccess& access) : access_(access) {}

  /// Replaces the remaining work.
  void schedule(const Survey& survey, const RelocationPlan& plan);
  bool has_work() const { return has_planned_work() || !by_age_.empty(); }
  /// A file is freed only when all its planned moves are done, so a plan is completed before it is replaced.
  bool has_planned_work() const { return !planned_.empty() || !pass_.empty(); }
  /// Leaves out `excluded` until the next plan. After an error, the remaining work is dropped.
  Result<void> step(std::int64_t now_ms, std::optional<PartitionId> excluded);
  /// The partitions that could not be read or written since the last call.
  std::vector<PartitionId> take_failed() { return std::exchange(failed_, {}); }

 private:
  struct Target {
    Offset boundary;
    std::int64_t pass_bytes = 0;
  };

  Result<void> begin_pass(std::optional<PartitionId> excluded);
  void begin_reading(PartitionMove& move, std::int64_t bytes);
  Result<Work> copy(RelocationRun& run, PartitionMove& move);
  Result<void> copy_pass(RelocationRun& run, std::optional<PartitionId> excluded);
  Result<void> copy_by_age(RelocationRun& run, std::optional<PartitionId> excluded);
  void cancel();

  StoreAccess& access_;
  PartitionQueue planned_;
  std::map<PartitionId, Target> targets_;  // of planned_
  std::list<PartitionMove> pass_;
  std::vector<StoreAccess::JointScan> scans_;  // fill pass_
  PartitionQueue by_age_;
  std::vector<PartitionId> failed_;
};

/// Appends the catalog's live entries again and deletes the older ones.
Result<void> rewrite_catalog(StoreAccess& access);

}  // namespace braid::storage

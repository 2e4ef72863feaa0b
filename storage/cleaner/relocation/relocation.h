#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <optional>
#include <utility>
#include <vector>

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
class RelocationJob {
 public:
  /// The argument must outlive this object.
  explicit RelocationJob(StoreAccess& access) : access_(access) {}

  /// Replaces the remaining work. The planned moves end early once they have read about `bytes_max`.
  void schedule(const Survey& survey, const Boundaries& boundaries, std::int64_t bytes_max);
  bool has_work() const { return has_planned_work() || !by_age_.empty(); }
  /// A file is freed only when all its planned moves are done, so a plan is completed before it is replaced.
  bool has_planned_work() const { return !planned_.empty() || !sweep_.empty(); }
  /// Leaves out `excluded` until the next plan. After an error, the remaining work is dropped.
  Result<void> step(std::int64_t now_ms, std::optional<PartitionId> excluded);
  /// The partitions that could not be read or written since the last call.
  std::vector<PartitionId> take_failed() { return std::exchange(failed_, {}); }

 private:
  struct Target {
    Offset boundary;
    std::int64_t bytes = 0;
  };

  Result<void> begin_sweep(std::optional<PartitionId> excluded);
  void begin_reading(PartitionMove& move);
  std::int64_t held_bytes() const;
  Result<void> read_further();
  Result<Work> copy(RelocationRun& run, PartitionMove& move);
  Result<void> copy_fullest(RelocationRun& run, std::optional<PartitionId> excluded);
  Result<void> copy_by_age(RelocationRun& run, std::optional<PartitionId> excluded);
  void cancel();

  StoreAccess& access_;
  PartitionQueue planned_;
  std::map<PartitionId, Target> targets_;  // of planned_ and sweep_
  std::list<PartitionMove> sweep_;
  std::vector<StoreAccess::JointScan> scans_;  // fill sweep_, whose elements stay until all of them have ended
  std::int64_t sweep_bytes_ = 0;               // planned for sweep_
  std::int64_t held_bytes_max_ = 0;
  std::int64_t bytes_left_ = 0;  // that the planned moves may still read
  bool found_disk_full_ = false;
  PartitionQueue by_age_;
  std::vector<PartitionId> failed_;
};

/// Appends the catalog's live entries again and deletes the older ones.
Result<void> rewrite_catalog(StoreAccess& access);

}  // namespace braid::storage

#pragma once

#include <cstdint>
#include <map>
#include <optional>

#include "storage/cleaner/partition_queue.h"
#include "storage/cleaner/relocation_plan.h"
#include "storage/cleaner/store_access.h"

namespace braid::storage {

/// Moves the planned records, and those older than commitlog.relocate.after.ms, from the CommitLog into segments.
/// Batches are copied byte for byte. Each step commits what it has copied.
class RelocationJob {
 public:
  /// The argument must outlive this object.
  explicit RelocationJob(StoreAccess& access) : access_(access) {}

  /// Replaces the remaining work.
  void schedule(const Survey& survey, const RelocationPlan& plan);
  bool has_work() const { return has_planned_work() || !by_age_.empty(); }
  /// A file is freed only when all its planned moves are done, so a plan is completed before it is replaced.
  bool has_planned_work() const { return !planned_.empty(); }
  /// Leaves out `excluded` until the next plan. After an error, the remaining work is dropped.
  Result<void> step(std::int64_t now_ms, std::optional<PartitionId> excluded);

 private:
  void cancel();

  StoreAccess& access_;
  PartitionQueue planned_;
  std::map<PartitionId, Offset> boundaries_;  // of planned_
  PartitionQueue by_age_;
};

/// Appends the catalog's live entries again and deletes the older ones.
Result<void> rewrite_catalog(StoreAccess& access);

}  // namespace braid::storage

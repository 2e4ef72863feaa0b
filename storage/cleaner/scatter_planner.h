#pragma once

#include <cstdint>
#include <map>
#include <span>

#include "storage/cleaner/relocation_plan.h"
#include "storage/relocation/store_changes.h"

namespace braid::storage {

/// Decides what commitlog.relocate=auto moves, and when. It has no clock and does no I/O. The rules are in
/// docs/operations/retention.md.
class ScatterPlanner {
 public:
  /// The outcome of one round of the cleaner.
  struct Round {
    const Survey& survey;
    std::span<const SharedFile> files;
    DiskPressure pressure;
    AppendedBytes appended;  // before the survey
    std::int64_t now_ms = 0;
  };

  /// With a tail of 0, which stands for a layout without shared files, nothing is ever planned.
  explicit ScatterPlanner(std::int64_t tail_bytes) : tail_bytes_(tail_bytes) {}

  /// Whether enough has been appended since the last plan for another one.
  bool is_due(AppendedBytes appended) const;
  /// Whether the disk lacks the space for optional copies of this size, or urgently needs the plan's own moves.
  static bool must_give_way(const RelocationPlan& plan, const DiskPressure& disk, std::int64_t needed_bytes);
  /// Adds its moves to those that free space, and removes those that keep failing. Returns false if it added none.
  bool extend(RelocationPlan& plan, const Round& round);
  /// The scattered bytes that are worth moving, whether or not the disk has space for that.
  std::int64_t backlog_bytes(const Round& round) const;
  /// Leaves the partition out for a while, so that its damage does not hold up the others.
  void note_failure(PartitionId partition, std::int64_t now_ms);

 private:
  using Boundaries = std::map<std::size_t, Offset>;  // by index in the survey
  struct Failures {
    std::int64_t at_ms = 0;  // of the latest
    int count = 0;
  };

  std::int64_t copy_bytes_min(const SurveyedPartition& partition) const;
  Boundaries find_scattered(const Round& round) const;
  Boundaries limit_to_oldest_files(const Round& round, Boundaries wanted) const;

  const std::int64_t tail_bytes_;
  AppendedBytes planned_at_;
  std::int64_t partition_count_ = 0;
  std::map<PartitionId, Failures> failures_;
};

}  // namespace braid::storage

#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "storage/cleaner/compaction/compaction.h"
#include "storage/cleaner/erasure/log_erasure.h"
#include "storage/cleaner/erasure/log_punching.h"
#include "storage/cleaner/job/cleaner_job.h"
#include "storage/cleaner/job/repeated_warning.h"
#include "storage/cleaner/job/store_access.h"
#include "storage/cleaner/plan/planner.h"
#include "storage/cleaner/relocation/relocation.h"

namespace braid::storage {

/// Describes the directory to plan_cleaning() in each round, and carries out the plan. Its moves go to RelocationJob,
/// and its holes to LogPunchingJob.
class PlanningJob final : public CleanerJob {
 public:
  /// The arguments must outlive this object.
  PlanningJob(StoreAccess& access, const CompactionJob& compaction, LogErasure& erasure, LogPunchingJob& punching,
              RelocationJob& relocation)
      : access_(access), compaction_(compaction), erasure_(erasure), punching_(punching), relocation_(relocation) {}

  std::string_view activity() const override { return "relocation"; }
  Result<void> run_round(const CleanerRound& round) override;
  void clock_jumped(std::int64_t /*from_ms*/, std::int64_t /*to_ms*/) override {
    plan_.memory.space_verdicts.clear();
    plan_.memory.erasure_verdicts.clear();
  }

  /// These describe the latest round; see CleanerStatus.
  const Plan& plan() const { return plan_; }
  std::int64_t shortfall_bytes() const { return shortfall_bytes_; }
  std::int64_t overdue_log_bytes() const { return overdue_log_bytes_; }

 private:
  void report_shortfall(const DirectoryState& state, std::span<const SharedFile> files);
  Result<void> carry_out(const Survey& survey);

  StoreAccess& access_;
  const CompactionJob& compaction_;
  LogErasure& erasure_;
  LogPunchingJob& punching_;
  RelocationJob& relocation_;
  Plan plan_;
  RepeatedWarning shortfall_warning_{kReclaimingPauseMs};
  std::int64_t shortfall_bytes_ = 0;
  std::int64_t overdue_log_bytes_ = 0;
};

}  // namespace braid::storage

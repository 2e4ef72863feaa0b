#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "protocol/base/clock.h"
#include "storage/cleaner/compaction/compaction.h"
#include "storage/cleaner/erasure/log_erasure.h"
#include "storage/cleaner/erasure/log_punching.h"
#include "storage/cleaner/erasure/segment_punching.h"
#include "storage/cleaner/erasure/shrinking.h"
#include "storage/cleaner/job/repeated_warning.h"
#include "storage/cleaner/job/store_access.h"
#include "storage/cleaner/plan/cleaner_schedule.h"
#include "storage/cleaner/planning.h"
#include "storage/cleaner/relocation/relocation.h"
#include "storage/cleaner/retention/arrival_times.h"
#include "storage/cleaner/retention/grace_period.h"
#include "storage/cleaner/retention/retention.h"
#include "storage/cleaner/survey/space_report.h"

namespace braid::storage {

/// The state after the latest round.
struct CleanerStatus {
  CleanerCounters counters;
  std::shared_ptr<const SpaceReport> space = std::make_shared<SpaceReport>();  // the same between rounds
  std::int64_t grace_left_ms = 0;
  std::int64_t shortfall_bytes = 0;        // must be deleted before records are accepted again
  std::int64_t backlog_bytes = 0;          // see Plan
  std::int64_t overdue_log_bytes = 0;      // see LogErasure
  std::int64_t overdue_segment_bytes = 0;  // see ShrinkingJob
  std::int64_t blocked_compactions = 0;    // partitions that wait at damaged records
  std::int64_t late_retentions = 0;        // partitions that wait for the search of a retention check
  bool is_scatter_suspended = false;       // see PlannerMemory
};

/// Runs the jobs that free disk space. When CleanerSchedule says so, it surveys the partitions and passes that round to
/// each job. The jobs with long work take turns in short steps, between which further rounds run on time. See
/// docs/operations/retention.md.
class Cleaner {
 public:
  /// Runs on the lane before the store is served, and does not use the disk. The arguments must outlive this object.
  Cleaner(RelocatingStore& store, CleanerHost& host, const protocol::Clock& clock);

  /// The cleaner's thread: calls tick() until the host shuts down.
  void run();
  /// Runs a round if one is due, and continues until no scheduled work is left. Errors are reported to the host and
  /// retried later; only shutdown is returned.
  Result<void> tick();
  /// On the lane.
  std::shared_ptr<const CleanerStatus> status() const { return status_; }
  /// Whether the hold after an upgrade is in force. Any thread. Also true until the first tick has found out.
  bool is_holding() const { return grace_.is_holding(); }

 private:
  std::int64_t uptime_ms() const;
  CleanerSchedule::Traffic traffic();
  bool has_work() const;
  /// Returns whether they are short, which it also logs.
  bool check_inodes();
  Result<void> await_tick();
  Result<void> run_round_if_due();
  Result<void> run_round(const CleanerSchedule::Observation& seen, const CleanerSchedule::Checks& checks);
  Result<void> run_step();
  Result<void> publish_status();
  void follow_clock(AgeClock latest);

  CleanerHost& host_;
  const protocol::Clock& clock_;
  const protocol::Instant started_;

  // Owned by the cleaner's thread.
  StoreAccess access_;
  CleanerSchedule schedule_;
  Retention retention_{access_};
  CompactionJob compaction_{access_};
  ShrinkingJob shrinking_{access_, compaction_};
  LogErasure erasure_{access_, shrinking_};
  SegmentPunchingJob segment_punching_{access_};
  LogPunchingJob log_punching_{access_};
  RelocationJob relocation_{access_, compaction_};
  PlanningJob planning_{access_, compaction_, erasure_, log_punching_, relocation_};
  /// In the order of a round: deadlines follow from what retention deletes, and the plan follows from the deadlines.
  const std::array<CleanerJob*, 8> jobs_{&retention_,        &compaction_, &shrinking_,    &erasure_,
                                         &segment_punching_, &planning_,   &log_punching_, &relocation_};
  std::size_t turn_ = 0;  // the job that had the last step
  RepeatedWarning inode_warning_{kReclaimingPauseMs};
  GracePeriod grace_{access_, clock_};
  ArrivalTimes arrivals_{grace_.ages().stamp().milliseconds};
  CleanerSettings settings_;
  std::vector<SharedFile> shared_files_;
  std::shared_ptr<const SpaceReport> space_ = std::make_shared<SpaceReport>();
  std::int64_t idle_bytes_ = 0;  // appended when the last wait began

  // Owned by the lane.
  std::shared_ptr<const CleanerStatus> status_ = std::make_shared<CleanerStatus>();
};

}  // namespace braid::storage

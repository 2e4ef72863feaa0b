#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

#include "protocol/base/clock.h"
#include "storage/cleaner/compaction/compaction.h"
#include "storage/cleaner/erasure/log_erasure.h"
#include "storage/cleaner/erasure/punching.h"
#include "storage/cleaner/erasure/shrinking.h"
#include "storage/cleaner/job/repeated_warning.h"
#include "storage/cleaner/job/store_access.h"
#include "storage/cleaner/plan/planner.h"
#include "storage/cleaner/relocation/relocation.h"
#include "storage/cleaner/retention/arrival_times.h"
#include "storage/cleaner/retention/grace_period.h"
#include "storage/cleaner/retention/retention.h"
#include "storage/cleaner/survey/space_report.h"

namespace braid::storage {

/// The state after the latest round.
struct CleanerStatus {
  CleanerCounters counters;
  SpaceReport space;
  std::int64_t grace_left_ms = 0;
  std::int64_t shortfall_bytes = 0;        // must be deleted before records are accepted again
  std::int64_t backlog_bytes = 0;          // see Plan
  std::int64_t overdue_log_bytes = 0;      // see LogErasure
  std::int64_t overdue_segment_bytes = 0;  // see ShrinkingJob
};

/// Frees disk space. A round surveys the partitions, applies retention, and schedules compaction and relocation. These
/// two take turns in short steps, between which further rounds run on time. See docs/operations/retention.md.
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
  /// Any thread. Also true until the first tick has found out.
  bool is_in_grace_period() const { return is_in_grace_period_; }

 private:
  struct Due {
    bool retention = false;
    bool compaction = false;
    bool disk_full = false;  // a write has been refused since the last check for compaction
  };

  std::int64_t uptime_ms() const;
  std::int64_t now_ms() const;
  std::int64_t tick_interval_ms() const;
  bool is_relocation_due();
  bool is_retention_urgent();
  /// Returns whether they are short, which it also logs.
  bool check_inodes();
  Result<void> await_tick();
  Result<void> run_round_if_due();
  Result<void> run_round(Due due);
  Result<void> run_step();
  Result<void> publish_status();
  Result<void> free_shared_files(const Survey& survey);
  Result<void> carry_out(const Survey& survey);
  void report_shortfall(const DirectoryState& state);
  Result<void> load_shared_files();
  Result<void> announce_grace_period(const Survey& survey);
  void advance_grace_period(std::int64_t elapsed_ms);
  void save_state();
  Result<void> reported(const Result<void>& outcome, std::string_view activity);

  FileSystem& files_;
  CleanerHost& host_;
  const protocol::Clock& clock_;
  const protocol::Instant started_;
  const std::int64_t started_ms_;

  // Owned by the cleaner's thread. Times are uptime.
  StoreAccess access_;
  Retention retention_;
  CompactionJob compaction_;
  RelocationJob relocation_;
  ShrinkingJob shrinking_{access_};
  PunchingJob punching_{access_};
  LogErasure erasure_{access_};
  Plan plan_;  // the latest
  RepeatedWarning shortfall_warning_{kReclaimingPauseMs};
  RepeatedWarning inode_warning_{kReclaimingPauseMs};
  ArrivalTimes arrivals_;
  GracePeriod grace_;
  std::atomic<bool> is_in_grace_period_{true};
  std::optional<std::set<TopicId>> initial_topics_;  // until the first tick has loaded grace_
  CleanerSettings settings_;
  std::vector<SharedFile> shared_files_;
  SpaceReport space_;
  std::optional<std::int64_t> retention_at_ms_;
  std::int64_t compaction_at_ms_ = 0;
  std::int64_t tick_at_ms_ = 0;
  std::int64_t saved_at_ms_ = 0;
  std::uint64_t deletions_ = 0;
  AppendedBytes appended_;                           // at the last check for a round
  std::int64_t idle_bytes_ = 0;                      // appended when the last wait began
  std::int64_t retention_checked_ms_ = 0;            // on the wall clock
  std::int64_t urgent_retention_bytes_ = INT64_MAX;  // retention is checked early once this much has been appended
  std::int64_t shortfall_bytes_ = 0;
  std::int64_t overdue_log_bytes_ = 0;
  bool has_refused_ = false;  // records, since the last plan
  bool relocation_is_next_ = false;
  bool shrinking_is_next_ = false;
  bool was_disk_full_ = false;
  bool follows_up_ = true;  // the last round left work for the next tick
  bool grace_announced_ = false;

  // Owned by the lane.
  std::shared_ptr<const CleanerStatus> status_ = std::make_shared<CleanerStatus>();
};

}  // namespace braid::storage

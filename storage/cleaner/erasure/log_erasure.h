#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "storage/cleaner/deadlines/log_deadlines.h"
#include "storage/cleaner/erasure/shrinking.h"
#include "storage/cleaner/job/cleaner_job.h"
#include "storage/cleaner/job/repeated_warning.h"
#include "storage/cleaner/job/store_access.h"
#include "storage/cleaner/limits.h"
#include "storage/cleaner/plan/directory_state.h"
#include "storage/files/file_drops.h"

namespace braid::storage {

/// Keeps the LogDeadlines of a store up to date and on the disk, and reports the files that miss theirs. It is created
/// and destroyed on the lane, and otherwise used by the cleaner's thread.
class LogErasure final : public CleanerJob {
 public:
  /// The arguments must outlive this object.
  LogErasure(StoreAccess& access, const ShrinkingJob& shrinking);
  ~LogErasure() override;
  LogErasure(const LogErasure&) = delete;
  LogErasure& operator=(const LogErasure&) = delete;

  std::string_view activity() const override { return "noting deadlines"; }
  /// Notes what has stopped being served since the last round. Only shutdown is returned.
  Result<void> run_round(const CleanerRound& round) override;
  void clock_jumped(std::int64_t from_ms, std::int64_t to_ms) override;
  /// Notes the last removals once the host has shut down, while the lane waits for the cleaner's thread to end.
  void finish(std::int64_t now_ms);
  /// Returns the dead bytes of the files that are overdue. It logs them, and overdue segments, at a limited rate.
  std::int64_t report_overdue(std::span<const FileUse> files, std::int64_t now_ms, std::int64_t uptime_ms);

  const LogDeadlines& deadlines() const { return deadlines_; }
  std::span<const SpareFile> spares() const { return spares_; }

 private:
  void load();
  void store();
  void report_segments(std::int64_t uptime_ms);

  StoreAccess& access_;
  const ShrinkingJob& shrinking_;
  bool is_loaded_ = false;
  bool has_checked_retention_ = false;
  bool has_failed_to_store_ = false;
  LogDeadlines deadlines_;
  FileDrops inherited_;                             // until the first round
  std::vector<LogPosition> replayed_sparse_files_;  // see kUnknownTopics
  std::vector<SpareFile> spares_;
  RepeatedWarning overdue_warning_{kShortfallLogIntervalMs};
  RepeatedWarning segment_warning_{kShortfallLogIntervalMs};
  std::optional<std::int64_t> segments_overdue_since_ms_;  // uptime
};

}  // namespace braid::storage

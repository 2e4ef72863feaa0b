#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string_view>

#include "storage/cleaner/erasure/hole_support.h"
#include "storage/cleaner/job/cleaner_job.h"
#include "storage/cleaner/job/store_access.h"
#include "storage/cleaner/plan/directory_state.h"
#include "storage/commitlog/maintenance/dead_entries.h"

namespace braid::storage {

/// Punches holes into the CommitLog files that the plan names, in steps, and tells the planner what it has tried.
/// A restart forgets that, so a file whose dead bytes cannot be freed is searched once in each run.
class LogPunchingJob final : public CleanerJob {
 public:
  /// The argument must outlive this object.
  explicit LogPunchingJob(StoreAccess& access) : access_(access) {}

  std::string_view activity() const override { return "freeing deleted records"; }
  bool is_supported() { return holes_.is_supported(); }
  /// Sets FileUse::punched. With `refuses`, the disk refuses records.
  void describe(std::span<FileUse> files, bool refuses);
  /// Replaces the waiting files with those of the plan. A file that has been begun is completed.
  void schedule(std::span<const FileUse> files, const Plan& plan);
  bool has_work() const override { return current_ || !waiting_.empty(); }
  Result<void> step(std::int64_t now_ms) override;

 private:
  struct Task {
    LogPosition file;
    std::int64_t live_bytes = 0;
    LogPosition next;
    bool is_held = false;
  };

  Result<void> find_dead_entries();
  Result<Work> punch(Task& task);

  StoreAccess& access_;
  HoleSupport holes_{access_};
  std::deque<Task> waiting_;
  std::optional<Task> current_;
  std::shared_ptr<DeadEntries> dead_;  // at least as new as the plan of current_
  bool is_dead_outdated_ = true;       // for the waiting files
  bool refuses_ = false;
  bool has_waited_ = false;  // for unsent responses, since the last plan
  std::map<LogPosition, FileUse::Punched> punched_;
};

}  // namespace braid::storage

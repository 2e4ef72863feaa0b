#include "storage/cleaner/erasure/log_punching.h"

#include <algorithm>
#include <string>
#include <utility>

#include "storage/cleaner/limits.h"
#include "storage/commitlog/format/log_geometry.h"

namespace braid::storage {
namespace {

/// How often a punch polls for the trims that follow a relocation. Those may lack the space that it is about to free.
constexpr int kDeferredTrimPollsMax = 250;

}  // namespace

void LogPunchingJob::describe(std::span<FileUse> files, bool refuses) {
  refuses_ = refuses;
  std::map<LogPosition, FileUse::Punched> known = std::exchange(punched_, {});
  std::string still_held;
  for (FileUse& use : files) {
    auto node = known.extract(use.file.position);
    if (!node) continue;
    if (node.mapped().is_held) {
      // A file is punched again once it has been released, or once its responses may be revoked.
      const std::string path = log_file_path(use.file.position);
      if ((refuses && !node.mapped().has_revoked) || !holes_.is_held(path)) continue;
      if (refuses) still_held = path;
    }
    use.punched = punched_.insert(std::move(node)).position->second;
  }
  holes_.report_held(still_held);
}

void LogPunchingJob::schedule(std::span<const FileUse> files, const Plan& plan) {
  waiting_.clear();
  for (const FileUse& use : files) {
    const LogPosition file = use.file.position;
    if (std::ranges::binary_search(plan.punched_files, file) && !(current_ && current_->file == file))
      waiting_.push_back({file, use.live_bytes(), file});
  }
  is_dead_outdated_ = true;
  has_waited_ = false;
}

Result<void> LogPunchingJob::step(std::int64_t now_ms) {
  do {
    if (!current_) {
      const Task task = waiting_.front();
      waiting_.pop_front();
      if (is_dead_outdated_) TRY_DO(find_dead_entries());
      current_ = task;
    }
    const Result<Work> work = punch(*current_);
    if (work.has_value() && *work == Work::kRemains) break;
    const Task task = *std::exchange(current_, std::nullopt);
    // A file that fails is left to relocation, unless it only lacked space.
    if (!is_disk_full(work)) punched_[task.file] = {task.live_bytes, now_ms, task.is_held, refuses_};
    access_.note_punched(task.file);
    ++access_.counters().punched_files;
    if (work.has_error()) TRY_DO(holes_.handle(work.error()));
  } while (has_work() && !access_.step_is_over());
  if (!has_work()) dead_.reset();
  return protocol::ok();
}

Result<void> LogPunchingJob::find_dead_entries() {
  RelocatingStore& store = access_.store();
  TRY_DO(access_.sync());  // relocation trims the CommitLog only once its catalog entries are durable
  dead_.reset();
  for (int polls = 0; dead_ == nullptr; ++polls) {
    TRY_DO(access_.host().pause(polls == 0 ? 0 : kCleanerPollMs));
    TRY_DO(access_.host().on_lane([&] {
      if (!store.table().has_deferred_trims() || polls == kDeferredTrimPollsMax) dead_ = store.layout().dead_entries();
    }));
  }
  TRY_DO(access_.sync());
  is_dead_outdated_ = false;
  return protocol::ok();
}

Result<Work> LogPunchingJob::punch(Task& task) {
  TRY_DO(access_.host().pause(0));  // does not delay a shutdown
  const auto proceed = [this](std::int64_t read_bytes) {
    access_.spend(static_cast<std::size_t>(read_bytes));
    return !access_.step_is_over();
  };
  TRY(DeadEntries::Progress progress, dead_->punch(task.file, task.next, LentBytes::kWait, proceed));
  if (progress.outcome == PunchOutcome::kPostponed && refuses_) {
    if (!std::exchange(has_waited_, true)) TRY_DO(access_.host().pause(kUnsentResponseWaitMs));
    TRY(progress, dead_->punch(task.file, task.next, LentBytes::kRevoke, proceed));
  }
  task.is_held = task.is_held || progress.outcome != PunchOutcome::kDone;
  task.next = progress.next.value_or(task.next);
  return done_if(!progress.next);
}

}  // namespace braid::storage

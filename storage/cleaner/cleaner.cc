#include "storage/cleaner/cleaner.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "storage/cleaner/limits.h"
#include "storage/env/io_scheduler.h"

namespace braid::storage {
namespace {

using Severity = CleanerHost::Severity;

}  // namespace

Cleaner::Cleaner(RelocatingStore& store, CleanerHost& host, const protocol::Clock& clock)
    : host_(host), clock_(clock), started_(clock.now()), access_(store, host, clock) {}

std::int64_t Cleaner::uptime_ms() const {
  return std::chrono::duration_cast<std::chrono::milliseconds>(clock_.now() - started_).count();
}

CleanerSchedule::Traffic Cleaner::traffic() {
  return {access_.store().changes().appended(), access_.store().layout().tail_bytes(), relocation_.has_planned_work()};
}

bool Cleaner::has_work() const { return std::ranges::any_of(jobs_, &CleanerJob::has_work); }

// While batches arrive, the wait ends as soon as enough has been appended: before it leaves the tail or fills the disk.
Result<void> Cleaner::await_tick() {
  const std::int64_t bytes = access_.store().changes().appended().all;
  if (std::exchange(idle_bytes_, bytes) == bytes) return host_.pause(schedule_.tick_interval_ms());
  for (std::int64_t left_ms = schedule_.tick_interval_ms(); left_ms > 0; left_ms -= kCleanerTickMsMin) {
    TRY_DO(host_.pause(std::min(left_ms, kCleanerTickMsMin)));
    if (schedule_.is_urgent(traffic(), planning_.plan())) break;
  }
  return protocol::ok();
}

void Cleaner::run() {
  while (tick().has_value() && await_tick().has_value()) continue;
  erasure_.finish(grace_.now_ms());
  grace_.finish();
}

Result<void> Cleaner::tick() {
  std::int64_t check_at_ms = 0;
  const auto check = [&] -> Result<void> {
    const std::int64_t began_ms = uptime_ms();
    TRY_DO(run_round_if_due());
    const std::int64_t share_ms = std::min(kJobTimePerRoundTime * (uptime_ms() - began_ms), kJobTimeMsMax);
    check_at_ms = uptime_ms() + std::max(schedule_.tick_interval_ms(), share_ms);
    return protocol::ok();
  };
  TRY_DO(check());
  if (!has_work()) return protocol::ok();
  while (has_work() || access_.is_throttled()) {
    TRY_DO(access_.is_throttled() ? access_.pause_for_throttle() : run_step());
    if (uptime_ms() < check_at_ms) continue;
    TRY_DO(publish_status());
    TRY_DO(check());
  }
  return publish_status();
}

Result<void> Cleaner::run_step() {
  const IoScope scope(planning_.plan().io_class);
  const CleanerCounters& counters = access_.counters();
  const auto work_done = [&] {
    return counters.relocated_bytes + counters.compaction_written_bytes + counters.shrinking_written_bytes +
           counters.expired_bytes + counters.punched_files;
  };
  const std::int64_t before = work_done();
  do {
    turn_ = (turn_ + 1) % jobs_.size();
  } while (!jobs_[turn_]->has_work());
  CleanerJob& job = *jobs_[turn_];
  int steps = &job == &relocation_ && planning_.plan().kind == MoveKind::kRequired ? kRequiredMoveStepsPerTurn : 1;
  do {
    access_.begin_step();
    TRY_DO(access_.contain(job.step(grace_.now_ms()), job.activity()));
  } while (--steps > 0 && relocation_.has_planned_work() && !access_.is_throttled());
  if (work_done() > before) schedule_.request_round();
  return access_.contain(access_.sweep(), "deleting relocated segments");
}

Result<void> Cleaner::run_round_if_due() {
  CleanerSchedule::Observation seen;
  AgeClock ages;
  const auto look = [&] {
    settings_ = host_.settings();
    host_.ages().set_grace(settings_.grace_ms);
    ages = host_.ages();
    seen.deletions = access_.store().changes().deletions();
    seen.traffic = traffic();
  };
  TRY_DO(host_.on_lane(look));
  access_.configure(settings_);
  schedule_.configure(settings_);
  follow_clock(std::move(ages));

  seen.uptime_ms = uptime_ms();
  seen.now_ms = grace_.now_ms();
  seen.compaction_due_ms = compaction_.due_ms();
  seen.disk = access_.disk_pressure();
  seen.has_refused = access_.store().changes().take_disk_full();
  const std::optional<CleanerSchedule::Checks> checks = schedule_.begin_round(seen, planning_.plan());
  return checks ? run_round(seen, *checks) : protocol::ok();
}

// A job that fails does not stop the later ones: on a full disk, they may free the space that it needs.
Result<void> Cleaner::run_round(const CleanerSchedule::Observation& seen, const CleanerSchedule::Checks& checks) {
  const IoScope scope(planning_.plan().io_class);
  // Before the survey, so that what is appended in between is never taken for dead bytes.
  TRY_DO(access_.contain(access_.update_shared_files(shared_files_), "reading the sizes of the CommitLog files"));
  TRY(Survey survey, access_.survey(shared_files_, planning_.plan().wanted_files));
  // The clock must know every jump that came before a surveyed record.
  AgeClock ages;
  TRY_DO(host_.on_lane([&] { ages = host_.ages(); }));
  follow_clock(std::move(ages));
  for (SurveyedPartition& partition : survey) partition.clock = &grace_.ages();
  const std::int64_t latest_ms = grace_.ages().stamp().milliseconds;
  arrivals_.update(survey, latest_ms);
  TRY_DO(retention_.measure(survey, grace_.now_ms(), seen.uptime_ms));
  TRY_DO(grace_.report(survey, retention_));
  const bool lacks_inodes = check_inodes();
  for (SurveyedPartition& partition : survey) {
    CleaningPolicy& policy = partition.policy;
    grace_.restrict(partition.entry.key.topic, policy);
    if (lacks_inodes) policy.relocate_after_ms = -1;
    // The dirty ratio cannot rise while writes are refused.
    if (checks.disk_full) policy.dirty_ratio_min = std::min(policy.dirty_ratio_min, kFullDiskDirtyRatio);
  }

  for (CleanerJob* const job : jobs_) {
    const CleanerRound round{survey,          shared_files_, settings_,           seen, checks, planning_.plan(),
                             grace_.now_ms(), latest_ms,     grace_.downtime_ms()};
    TRY_DO(access_.contain(job->run_round(round), job->activity()));
  }
  TRY_DO(access_.contain(access_.sweep(), "deleting relocated segments"));

  ++access_.counters().rounds;
  space_ = std::make_shared<SpaceReport>(report_space(survey, shared_files_));
  return publish_status();
}

Result<void> Cleaner::publish_status() {
  auto latest = std::make_shared<const CleanerStatus>(
      CleanerStatus{.counters = access_.counters(),
                    .space = space_,
                    .grace_left_ms = grace_.left_ms(),
                    .shortfall_bytes = planning_.shortfall_bytes(),
                    .backlog_bytes = planning_.plan().backlog_bytes,
                    .overdue_log_bytes = planning_.overdue_log_bytes(),
                    .overdue_segment_bytes = shrinking_.overdue_bytes(),
                    .blocked_compactions = access_.blocked_compactions().count(),
                    .late_retentions = retention_.late_partitions(),
                    .is_scatter_suspended = planning_.plan().memory.is_scatter_suspended});
  return host_.on_lane([&] { status_.swap(latest); });
}

bool Cleaner::check_inodes() {
  const DiskPressure disk = access_.disk_pressure();
  if (disk.lacks_inodes && inode_warning_.admit(1, uptime_ms()))
    host_.report(Severity::kWarning, "only " + std::to_string(disk.available_inodes) + " of " +
                                         std::to_string(disk.total_inodes) +
                                         " inodes are free; optional work that creates files is paused");
  return disk.lacks_inodes;
}

void Cleaner::follow_clock(AgeClock latest) {
  const GracePeriod::Change change = grace_.update(std::move(latest), settings_.grace_ms);
  if (change.has_ended || change.jump_ms != 0) schedule_.request_round();
  if (change.jump_ms == 0) return;
  const std::int64_t to_ms = grace_.now_ms();
  for (CleanerJob* const job : jobs_) job->clock_jumped(to_ms - change.jump_ms, to_ms);
}

}  // namespace braid::storage

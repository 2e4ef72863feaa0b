#include "storage/cleaner/cleaner.h"

#include <algorithm>
#include <chrono>
#include <set>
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
    : files_(store.relocated_files().file_system()),
      host_(host),
      clock_(clock),
      started_(clock.now()),
      started_ms_(clock.wall_now().milliseconds),
      access_(store, host, clock),
      arrivals_(started_ms_) {
  std::set<TopicId>& existing = initial_topics_.emplace();
  for (const PartitionId id : store.partitions()) {
    const PartitionView view = store.view(id);
    if (!existing.contains(view.topic) && host.cleanable({view.topic, view.queue})) existing.insert(view.topic);
  }
}

std::int64_t Cleaner::uptime_ms() const {
  return std::chrono::duration_cast<std::chrono::milliseconds>(clock_.now() - started_).count();
}

// A forward jump of the wall clock must not age old records, and a backward jump must not make new ones look old.
std::int64_t Cleaner::now_ms() const { return std::min(started_ms_ + uptime_ms(), clock_.wall_now().milliseconds); }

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
  erasure_.finish(now_ms());
  if (grace_.reason != GracePeriod::Reason::kNone) save_state();
}

Result<void> Cleaner::tick() {
  if (const auto existing = std::exchange(initial_topics_, std::nullopt)) {
    grace_ = GracePeriod::load(files_, *existing, started_ms_);
    save_state();
  }
  TRY_DO(run_round_if_due());
  if (!has_work()) return protocol::ok();
  // Counted from the end of a round, so that slow rounds leave time for the jobs.
  std::int64_t checked_at_ms = uptime_ms();
  while (has_work() || access_.is_throttled()) {
    TRY_DO(access_.is_throttled() ? access_.pause_for_throttle() : run_step());
    if (uptime_ms() - checked_at_ms < schedule_.tick_interval_ms()) continue;
    TRY_DO(run_round_if_due());
    checked_at_ms = uptime_ms();
  }
  return publish_status();
}

Result<void> Cleaner::run_step() {
  const IoScope scope(planning_.plan().io_class);
  const CleanerCounters& counters = access_.counters();
  const auto moved_bytes = [&] {
    return counters.relocated_bytes + counters.compaction_written_bytes + counters.shrinking_written_bytes;
  };
  const std::int64_t before_bytes = moved_bytes();
  do {
    turn_ = (turn_ + 1) % jobs_.size();
  } while (!jobs_[turn_]->has_work());
  access_.begin_step();
  TRY_DO(access_.contain(jobs_[turn_]->step(now_ms()), jobs_[turn_]->activity()));
  if (moved_bytes() > before_bytes) schedule_.request_round();
  return access_.contain(access_.sweep(), "deleting relocated segments");
}

Result<void> Cleaner::run_round_if_due() {
  CleanerSchedule::Observation seen;
  const auto look = [&] {
    settings_ = host_.settings();
    seen.deletions = access_.store().changes().deletions();
    seen.traffic = traffic();
  };
  TRY_DO(host_.on_lane(look));
  access_.configure(settings_);
  schedule_.configure(settings_);
  if (!settings_.compaction_enabled) compaction_.cancel();
  TRY_DO(compaction_.drop_outdated());
  const std::int64_t at_ms = uptime_ms();
  const std::int64_t elapsed_ms = at_ms - std::exchange(tick_at_ms_, at_ms);
  retention_.elapsed(elapsed_ms);
  advance_grace_period(elapsed_ms);

  seen.uptime_ms = at_ms;
  seen.now_ms = now_ms();
  seen.available_bytes = access_.disk_pressure().available_bytes;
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
  const std::int64_t latest_ms = std::max(started_ms_ + uptime_ms(), clock_.wall_now().milliseconds);
  arrivals_.update(survey, latest_ms);
  TRY_DO(retention_.measure(survey, now_ms()));
  TRY_DO(announce_grace_period(survey));
  const bool lacks_inodes = check_inodes();
  for (SurveyedPartition& partition : survey) {
    CleaningPolicy& policy = partition.policy;
    grace_.restrict(partition.entry.key.topic, policy);
    if (lacks_inodes) policy.relocate_after_ms = -1;
    // The dirty ratio cannot rise while writes are refused.
    if (checks.disk_full) policy.dirty_ratio_min = std::min(policy.dirty_ratio_min, kFullDiskDirtyRatio);
  }

  for (CleanerJob* const job : jobs_) {
    const CleanerRound round{survey, shared_files_, settings_, seen, checks, planning_.plan(), now_ms(), latest_ms};
    TRY_DO(access_.contain(job->run_round(round), job->activity()));
  }
  TRY_DO(access_.contain(access_.sweep(), "deleting relocated segments"));

  ++access_.counters().rounds;
  space_ = report_space(survey, shared_files_);
  return publish_status();
}

Result<void> Cleaner::publish_status() {
  const bool holds = grace_.reason != GracePeriod::Reason::kNone;
  auto latest = std::make_shared<const CleanerStatus>(
      CleanerStatus{.counters = access_.counters(),
                    .space = space_,
                    .grace_left_ms = holds ? settings_.grace_ms - grace_.elapsed_ms : 0,
                    .shortfall_bytes = planning_.shortfall_bytes(),
                    .backlog_bytes = planning_.plan().backlog_bytes,
                    .overdue_log_bytes = planning_.overdue_log_bytes(),
                    .overdue_segment_bytes = shrinking_.overdue_bytes(),
                    .blocked_compactions = access_.blocked_compactions().count()});
  return host_.on_lane([&] { status_.swap(latest); });
}

bool Cleaner::check_inodes() {
  const DiskPressure disk = access_.disk_pressure();
  if (disk.lacks_inodes && inode_warning_.admit(1, tick_at_ms_))
    host_.report(Severity::kWarning, "only " + std::to_string(disk.available_inodes) + " of " +
                                         std::to_string(disk.total_inodes) +
                                         " inodes are free; optional work that creates files is paused");
  return disk.lacks_inodes;
}

Result<void> Cleaner::announce_grace_period(const Survey& survey) {
  if (grace_.reason == GracePeriod::Reason::kNone || std::exchange(grace_announced_, true)) return protocol::ok();
  const std::string cause = grace_.reason == GracePeriod::Reason::kUpgrade
                                ? "retention and compaction have never run on this data directory; they"
                                : "the clock is more than a day ahead of the last run; retention.ms and compaction";
  host_.report(Severity::kWarning, cause + " are on hold for existing topics for another " +
                                       std::to_string((settings_.grace_ms - grace_.elapsed_ms + 59'999) / 60'000) +
                                       " minutes, and no group offsets expire. Set log.cleaner.grace.ms=0 to end the "
                                       "grace period now");
  std::set<TopicId> announced;
  for (const SurveyedPartition& partition : survey) {
    const TopicId& topic = partition.entry.key.topic;
    if (!grace_.topics.contains(topic) || announced.contains(topic) || partition.spans.empty()) continue;
    // Tiered storage names the topics that will lose remote records.
    if (partition.has_local_limits || partition.frees_full_disk) continue;
    const bool expires = retention_.would_expire(partition, later_by(now_ms(), settings_.grace_ms - grace_.elapsed_ms));
    TRY_DO(host_.pause(0));  // a shutdown also makes the read fail
    if (!expires && !partition.policy.compacts) continue;
    announced.insert(topic);
    const std::string setting = expires ? "retention.ms=" + std::to_string(partition.policy.retention_ms) +
                                              ", retention.bytes=" + std::to_string(partition.policy.retention_bytes)
                                        : "cleanup.policy=compact";
    host_.report(Severity::kWarning,
                 "topic " + partition.topic_name + " will lose records when the grace period ends (" + setting + ")");
  }
  return protocol::ok();
}

void Cleaner::advance_grace_period(std::int64_t elapsed_ms) {
  if (grace_.reason != GracePeriod::Reason::kNone) {
    grace_.elapsed_ms += elapsed_ms;
    if (grace_.elapsed_ms >= settings_.grace_ms) {
      grace_ = {};
      schedule_.request_round();
      save_state();
      host_.report(Severity::kInfo, "the grace period has ended: retention, compaction and offset expiry resume");
    }
  }
  is_in_grace_period_ = grace_.reason != GracePeriod::Reason::kNone;
  if (tick_at_ms_ - saved_at_ms_ >= kCleanerStateIntervalMs) save_state();
}

// If this fails, the worst outcome is another grace period after a restart.
void Cleaner::save_state() {
  saved_at_ms_ = tick_at_ms_;
  if (const std::int64_t jump_ms = clock_.wall_now().milliseconds - now_ms(); jump_ms > kClockSkewMs)
    host_.report(Severity::kWarning,
                 "the clock has jumped forward by " + std::to_string(jump_ms / 1000) +
                     " seconds; retention and compaction are late by as much until the broker is restarted");
  if (const auto saved = grace_.save(files_, now_ms()); saved.has_error())
    host_.report(Severity::kWarning, "cannot write " + std::string(kCleanerStatePath) + ": " + saved.error().message());
}

}  // namespace braid::storage

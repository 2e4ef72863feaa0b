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
      retention_(access_),
      compaction_(access_),
      relocation_(access_),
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

std::int64_t Cleaner::tick_interval_ms() const {
  return std::clamp(std::min(settings_.retention_interval_ms, settings_.backoff_ms), kCleanerTickMsMin, kCleanerTickMs);
}

bool Cleaner::is_relocation_due() {
  return !relocation_.has_planned_work() &&
         is_scatter_due(plan_.memory, access_.store().changes().appended(), access_.store().layout().tail_bytes());
}

bool Cleaner::is_retention_urgent() { return access_.store().changes().appended().all >= urgent_retention_bytes_; }

// While batches arrive, the wait ends as soon as enough has been appended: before it leaves the tail or fills the disk.
Result<void> Cleaner::await_tick() {
  const std::int64_t bytes = access_.store().changes().appended().all;
  if (std::exchange(idle_bytes_, bytes) == bytes) return host_.pause(tick_interval_ms());
  for (std::int64_t left_ms = tick_interval_ms(); left_ms > 0; left_ms -= kCleanerTickMsMin) {
    TRY_DO(host_.pause(std::min(left_ms, kCleanerTickMsMin)));
    if (is_relocation_due() || is_retention_urgent()) break;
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
  if (!compaction_.has_work() && !relocation_.has_work() && !shrinking_.has_work()) return protocol::ok();
  // Counted from the end of a round, so that slow rounds leave time for the jobs.
  std::int64_t checked_at_ms = uptime_ms();
  while (compaction_.has_work() || relocation_.has_work() || shrinking_.has_work() || access_.is_throttled()) {
    TRY_DO(access_.is_throttled() ? access_.pause_for_throttle() : run_step());
    if (uptime_ms() - checked_at_ms < tick_interval_ms()) continue;
    TRY_DO(run_round_if_due());
    checked_at_ms = uptime_ms();
  }
  return publish_status();
}

Result<void> Cleaner::run_step() {
  const IoScope scope(plan_.io_class);
  const CleanerCounters& counters = access_.counters();
  const auto moved_bytes = [&] {
    return counters.relocated_bytes + counters.compaction_written_bytes + counters.shrinking_written_bytes;
  };
  const std::int64_t before_bytes = moved_bytes();
  const bool relocates = relocation_.has_work() && (relocation_is_next_ || !compaction_.has_work());
  const bool shrinks = shrinking_.has_work() && (shrinking_is_next_ || !(relocates || compaction_.has_work()));
  shrinking_is_next_ = !shrinks;
  access_.begin_step();
  if (shrinks) {
    TRY_DO(shrinking_.step(now_ms(), compaction_.current_partition()));
  } else {
    relocation_is_next_ = !relocates;
    // The store restores its reserve as soon as there is room, even if the running moves count on that space.
    if (relocates && plan_.needs_reserve &&
        access_.disk_pressure().available_bytes < access_.range_bytes() + kRelocationSlackBytes)
      TRY_DO(reported(access_.store().layout().release_reserve(), "relocation"));
    TRY_DO(relocates ? reported(relocation_.step(now_ms(), compaction_.moved_partition()), "relocation")
                     : compaction_.step(now_ms()));
  }
  if (moved_bytes() > before_bytes) follows_up_ = true;  // shared files may have become free
  return reported(access_.sweep(), "deleting relocated segments");
}

Result<void> Cleaner::run_round_if_due() {
  const std::uint64_t deletions_before = deletions_;
  const auto look = [this] {
    settings_ = host_.settings();
    deletions_ = access_.store().changes().deletions();
    appended_ = access_.store().changes().appended();
  };
  TRY_DO(host_.on_lane(look));
  access_.configure(settings_);
  if (!settings_.compaction_enabled) compaction_.cancel();
  TRY_DO(compaction_.drop_outdated());
  const std::int64_t at_ms = uptime_ms();
  const std::int64_t elapsed_ms = at_ms - std::exchange(tick_at_ms_, at_ms);
  retention_.elapsed(elapsed_ms);
  advance_grace_period(elapsed_ms);

  const bool disk_full = access_.store().changes().take_disk_full();
  has_refused_ = has_refused_ || disk_full;
  const bool is_awaited = disk_full || is_retention_urgent() || now_ms() >= plan_.next_retention_ms;
  const std::int64_t next_retention_ms = retention_at_ms_
                                             ? later_by(*retention_at_ms_, settings_.retention_interval_ms)
                                             : std::min(settings_.initial_delay_ms, settings_.retention_interval_ms);
  const Due due{.retention = (is_awaited && retention_at_ms_) || at_ms >= next_retention_ms,
                .compaction = at_ms >= later_by(compaction_at_ms_, settings_.backoff_ms),
                .disk_full = disk_full || was_disk_full_};
  was_disk_full_ = due.disk_full && !due.compaction;
  if (due.retention) retention_at_ms_ = at_ms;
  if (due.retention) {
    retention_checked_ms_ = now_ms();
    urgent_retention_bytes_ =
        appended_.all +
        std::max(access_.disk_pressure().available_bytes / kRetentionChecksPerFreeSpace, kUrgentRollBytesMin);
  }
  if (due.compaction) compaction_at_ms_ = at_ms;
  if (!std::exchange(follows_up_, false) && !due.retention && !due.compaction && deletions_ == deletions_before &&
      !has_refused_ && !plan_.memory.refused_at_ms && now_ms() < plan_.next_plan_ms && !is_relocation_due())
    return protocol::ok();
  return run_round(due);
}

// A step that fails does not stop the later ones: on a full disk, they may free the space that it needs.
Result<void> Cleaner::run_round(Due due) {
  const IoScope scope(plan_.io_class);
  // Before the survey, so that what is appended in between is never taken for dead bytes.
  TRY_DO(reported(load_shared_files(), "reading the sizes of the CommitLog files"));
  TRY(Survey survey, access_.survey(shared_files_, plan_.wanted_files));
  const std::int64_t latest_ms = std::max(started_ms_ + uptime_ms(), clock_.wall_now().milliseconds);
  arrivals_.update(survey, latest_ms);
  TRY_DO(retention_.measure(survey, now_ms()));
  shrinking_.observe(survey, now_ms(), settings_.retention_interval_ms);
  TRY_DO(announce_grace_period(survey));
  const bool lacks_inodes = check_inodes();
  for (SurveyedPartition& partition : survey) {
    CleaningPolicy& policy = partition.policy;
    grace_.restrict(partition.entry.key.topic, policy);
    if (lacks_inodes) policy.relocate_after_ms = -1;
    // The dirty ratio cannot rise while writes are refused.
    if (due.disk_full) policy.dirty_ratio_min = std::min(policy.dirty_ratio_min, kFullDiskDirtyRatio);
  }

  if (due.retention || due.compaction) TRY_DO(reported(retention_.mark_ages(survey, latest_ms), "retention"));
  if (due.retention) TRY_DO(reported(retention_.expire(survey, now_ms()), "retention"));
  if (due.retention) shrinking_.schedule(survey, now_ms(), settings_.retention_interval_ms);
  if (due.compaction && settings_.compaction_enabled) compaction_.schedule(survey, settings_.key_bytes_max);
  TRY_DO(erasure_.update(survey, shrinking_.overdue_bytes_by_topic(), now_ms(), settings_.retention_interval_ms));
  TRY_DO(
      reported(punching_.run(survey, shared_files_, has_refused_, plan_.memory.split_file), "freeing deleted records"));
  TRY_DO(reported(free_shared_files(survey), "relocation"));
  TRY_DO(reported(access_.sweep(), "deleting relocated segments"));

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
                    .shortfall_bytes = shortfall_bytes_,
                    .backlog_bytes = plan_.backlog_bytes,
                    .overdue_log_bytes = overdue_log_bytes_,
                    .overdue_segment_bytes = shrinking_.overdue_bytes()});
  return host_.on_lane([&] { status_.swap(latest); });
}

Result<void> Cleaner::load_shared_files() {
  const LayoutSpace& layout = access_.store().layout();
  const std::vector<SharedFile> known = std::exchange(shared_files_, {});
  std::vector<SharedFile> current;
  TRY_DO(host_.on_lane([&] { current = layout.shared_files(); }));
  Result<void> outcome = protocol::ok();
  for (const SharedFile& file : current) {
    const auto before = std::ranges::lower_bound(known, file.position, {}, &SharedFile::position);
    const bool is_known = before != known.end() && before->position == file.position && !before->active;
    const Result<SharedFile> loaded = file.active ? file : is_known ? *before : layout.load(file);
    if (loaded.has_value()) {
      shared_files_.emplace_back(*loaded).living = file.living;
    } else if (!is_missing(loaded.error())) {  // a missing one has just been freed
      outcome = loaded.error();
    }
  }
  return outcome;
}

Result<void> Cleaner::free_shared_files(const Survey& survey) {
  const LayoutSpace& layout = access_.store().layout();
  const std::vector<FileUse> files = measure_files(survey, shared_files_);
  const std::vector<PartitionId> failed = relocation_.take_failed();
  DirectoryState state{.survey = survey,
                       .deadlines = erasure_.deadlines().by_file(),
                       .files = files,
                       .spares = erasure_.spares(),
                       .active_since_ms = erasure_.deadlines().active_since_ms(),
                       .tail_bytes = layout.tail_bytes(),
                       .appended = appended_,
                       .disk = access_.disk_pressure(),
                       .has_refused = std::exchange(has_refused_, false),
                       .running = relocation_.has_planned_work() ? plan_.kind : MoveKind::kNone,
                       .failed = failed,
                       .is_compacting = compaction_.has_work(),
                       .bytes_per_second_max = settings_.bytes_per_second_max,
                       .now_ms = now_ms(),
                       .uptime_ms = tick_at_ms_,
                       .retention_interval_ms = settings_.retention_interval_ms,
                       .retention_checked_ms = retention_checked_ms_};
  state.punches_holes = (state.has_refused || plan_.memory.refused_at_ms) && punching_.is_supported();
  const auto look = [&] {
    state.disk.reserve_bytes = layout.reserve_bytes();
    state.resuming_bytes = layout.resuming_bytes(state.disk.total_bytes) + kRelocationSlackBytes;
  };
  TRY_DO(host_.on_lane(look));
  const bool needed_reserve = plan_.needs_reserve;
  plan_ = plan_cleaning(state, std::move(plan_.memory));
  if (!plan_.replaces_moves) plan_.needs_reserve = needed_reserve;
  report_shortfall(state);
  overdue_log_bytes_ = erasure_.report_overdue(files, state.now_ms, state.uptime_ms);
  return carry_out(survey);
}

bool Cleaner::check_inodes() {
  const DiskPressure disk = access_.disk_pressure();
  if (disk.lacks_inodes && inode_warning_.admit(1, tick_at_ms_))
    host_.report(Severity::kWarning, "only " + std::to_string(disk.available_inodes) + " of " +
                                         std::to_string(disk.total_inodes) +
                                         " inodes are free; optional work that creates files is paused");
  return disk.lacks_inodes;
}

void Cleaner::report_shortfall(const DirectoryState& state) {
  shortfall_bytes_ = 0;
  if (plan_.level != DiskLevel::kFull || !plan_.refuses) return;
  const Shortage shortage{.volume_bytes = state.disk.total_bytes,
                          .missing_bytes = state.resuming_bytes - state.disk.available_bytes - state.disk.reserve_bytes,
                          .estimate_bytes = estimate_shortfall(state),
                          .punches_holes = punching_.is_supported()};
  shortfall_bytes_ = bytes_to_delete(state.survey, shared_files_, shortage);
  if (shortfall_bytes_ > 0 && plan_.is_idle && state.has_refused &&
      shortfall_warning_.admit(shortfall_bytes_, state.uptime_ms))
    host_.report(Severity::kWarning, "the disk is full and relocation cannot free enough; delete or move about " +
                                         std::to_string((shortfall_bytes_ >> 20) + 1) +
                                         " MiB more of the oldest records, or enlarge the volume");
}

Result<void> Cleaner::carry_out(const Survey& survey) {
  RelocatingStore& store = access_.store();
  bool catalog_is_bloated = false;
  const auto request = [&] {
    if (plan_.discards_spares) store.layout().discard_spare_files();
    if (plan_.rolls) store.layout().roll();
    if (plan_.rewrites_internal_topics) host_.rewrite_internal_topics();
    catalog_is_bloated = store.catalog().is_bloated();
  };
  TRY_DO(host_.on_lane(request));
  if (plan_.rolls) follows_up_ = true;
  if (plan_.replaces_moves) relocation_.schedule(survey, std::exchange(plan_.boundaries, {}), plan_.moved_bytes_max);
  if (plan_.replaces_moves && plan_.needs_reserve) TRY_DO(store.layout().release_reserve());
  return plan_.rewrites_internal_topics || catalog_is_bloated ? rewrite_catalog(access_) : protocol::ok();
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
      follows_up_ = true;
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

Result<void> Cleaner::reported(const Result<void>& outcome, std::string_view activity) {
  if (outcome.has_value() || is_shutdown(outcome.error())) return outcome;
  ++access_.counters().errors;
  host_.report(Severity::kError, std::string(activity) + " failed and will be retried: " + outcome.error().message());
  return protocol::ok();
}

}  // namespace braid::storage

#include "storage/cleaner/plan/cleaner_schedule.h"

#include <algorithm>

#include "storage/cleaner/limits.h"

namespace braid::storage {
namespace {

std::int64_t wait_until(std::int64_t due_ms, std::int64_t now_ms) {
  return due_ms == INT64_MAX ? INT64_MAX : std::max(due_ms, now_ms) - now_ms;
}

bool is_recovering(const CleanerSchedule::Observation& seen, const Plan& plan) {
  return seen.has_refused || plan.memory.refused_at_ms.has_value();
}

/// Whether the partition begins with a segment that has expired as a whole, and must leave the disk now.
bool has_due_segment(const SurveyedPartition& partition, std::int64_t now_ms) {
  const CleaningPolicy& policy = partition.policy;
  if (policy.retention.ms < 0 || partition.spans.empty() || partition.spans.front().first_timestamp < 0) return false;
  const Span& first = partition.spans.front();
  return partition.due_ms(first.timestamp_max, policy.retention.ms) < now_ms &&
         later_by(partition.due_ms(first.first_timestamp, policy.retention.ms), policy.segment_ms) <= now_ms;
}

}  // namespace

std::int64_t CleanerSchedule::tick_interval_ms() const {
  return std::clamp(std::min(settings_.retention_interval_ms, settings_.backoff_ms), kCleanerTickMsMin, kCleanerTickMs);
}

bool CleanerSchedule::is_urgent(const Traffic& traffic, const Plan& plan) const {
  return traffic.appended.all >= urgent_retention_bytes_ ||
         (!traffic.is_relocating && is_scatter_due(plan.memory, traffic.appended, traffic.tail_bytes));
}

// Nothing shortens the initial delay, in which an operator can still correct a topic's retention.
std::int64_t CleanerSchedule::until_retention_ms(const Observation& seen, const Plan& plan) const {
  if (!retention_at_ms_)
    return wait_until(std::min(settings_.initial_delay_ms, settings_.retention_interval_ms), seen.uptime_ms);
  if (seen.has_refused || seen.traffic.appended.all >= urgent_retention_bytes_) return 0;
  return std::min(wait_until(later_by(*retention_at_ms_, settings_.retention_interval_ms), seen.uptime_ms),
                  wait_until(plan.next_retention_ms, seen.now_ms));
}

std::int64_t CleanerSchedule::until_compaction_ms(const Observation& seen, const Plan& plan) const {
  const bool may_find_work = seen.traffic.appended.all != compaction_bytes_ || seen.now_ms >= seen.compaction_due_ms;
  const bool is_needed = plan.memory.relocates_by_age || (plan.memory.compacts && may_find_work);
  const std::int64_t idle_partitions = is_needed ? 0 : plan.memory.partition_count;
  const std::int64_t backoffs = std::max<std::int64_t>(idle_partitions / kPartitionsPerBackoff, 1);
  const std::int64_t pause_ms = std::min(settings_.backoff_ms, INT64_MAX / backoffs) * backoffs;
  return wait_until(later_by(compaction_at_ms_, pause_ms), seen.uptime_ms);
}

// A survey costs as much for one event as for all, so frequent events share one. Otherwise, with many partitions, the
// surveys would leave no time for the jobs.
std::int64_t CleanerSchedule::until_events_ms(const Observation& seen, const Plan& plan) const {
  const Traffic& traffic = seen.traffic;
  const bool has_changed = is_requested_ || seen.deletions != deletions_;
  if (has_changed && seen.disk.eager) return 0;
  // Beside many quiet partitions, is_scatter_due() asks for more bytes than a burst may bring.
  const bool has_burst = !traffic.is_relocating && traffic.tail_bytes > 0 &&
                         traffic.appended.small - round_small_bytes_ >= traffic.tail_bytes / 2;
  if (!has_changed && !has_burst) return INT64_MAX;
  return wait_until(round_at_ms_ + plan.memory.partition_count / kSurveyedPartitionsPerMs, seen.uptime_ms);
}

std::int64_t CleanerSchedule::idle_ms(const Observation& seen, const Plan& plan) const {
  if (plan.rolls || is_recovering(seen, plan) || is_urgent(seen.traffic, plan)) return 0;
  return std::min({until_retention_ms(seen, plan), until_compaction_ms(seen, plan), until_events_ms(seen, plan),
                   wait_until(plan.next_plan_ms, seen.now_ms)});
}

std::optional<CleanerSchedule::Checks> CleanerSchedule::begin_round(const Observation& seen, const Plan& plan) {
  if (idle_ms(seen, plan) > 0) return std::nullopt;
  if (is_requested_ || seen.deletions != deletions_)
    compaction_bytes_ = -1;  // compaction may find work, as after an append
  is_requested_ = false;
  deletions_ = seen.deletions;
  round_at_ms_ = seen.uptime_ms;
  round_small_bytes_ = seen.traffic.appended.small;
  latest_.disk_full = seen.has_refused || (latest_.disk_full && !latest_.compaction);
  latest_.compaction = seen.uptime_ms >= later_by(compaction_at_ms_, settings_.backoff_ms);
  latest_.retention = until_retention_ms(seen, plan) == 0;
  if (latest_.compaction) {
    compaction_at_ms_ = seen.uptime_ms;
    compaction_bytes_ = seen.traffic.appended.all;
  }
  if (latest_.retention) {
    retention_at_ms_ = seen.uptime_ms;
    latest_.retention_checked_ms = seen.now_ms;
    urgent_retention_bytes_ = seen.traffic.appended.all +
                              std::max(seen.disk.available_bytes / kRetentionChecksPerFreeSpace, kUrgentRollBytesMin);
  }
  return latest_;
}

RetentionStep step_at_check(const SurveyedPartition& partition, const CleanerSchedule::Observation& seen,
                            const Plan& plan) {
  const auto awaited = plan.awaited_steps_ms.find(partition.id);
  const bool keeps_due_file = awaited != plan.awaited_steps_ms.end() && awaited->second <= seen.now_ms;
  if (seen.disk.eager || is_recovering(seen, plan) || keeps_due_file || has_due_segment(partition, seen.now_ms))
    return {};
  return partition.step();
}

}  // namespace braid::storage

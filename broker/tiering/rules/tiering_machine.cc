#include "broker/tiering/rules/tiering_machine.h"

#include <algorithm>
#include <utility>

#include <array>
#include "broker/tiering/rules/limits.h"
#include "protocol/base/check.h"

namespace braid::broker {
namespace {

bool reaches_limit(std::int64_t value, std::int64_t limit) { return limit >= 0 && value >= limit; }

bool sweep_is_due(const RemotePartition& remote, bool has_failed_update) {
  if (remote.manifest.empty() || has_gap(remote)) return false;
  return remote.swept_start < (has_failed_update ? remote.start : remote.manifest_start) ||
         remote.unswept_objects > 0 || remote.manifest.sequence - remote.swept_sequence >= kManifestsPerSweep;
}

/// The local records that wait for an approval of their deletion. The range may be empty.
OffsetGap expiring_range(const TieringFacts& facts) {
  return {std::max({facts.local_start, facts.remote.start, facts.approved_end}),
          std::min(facts.expiring_end, facts.remote.end)};
}

}  // namespace

TieringMachine::Task TieringMachine::observe(const TieringFacts& facts, const LocalSpans& spans) {
  // During a task the committed end may already be that of the task, which commit_finished() accounts for.
  if (stage_ == Stage::kIdle && !backlog_.is_measured_from(facts.upload_begin()))
    backlog_.measure(spans(), facts.upload_begin(), facts.appended_bytes, facts.now_ms);
  backlog_.observe(facts.stable_end, facts.end, facts.appended_bytes, facts.now_ms);
  if (stage_ != Stage::kIdle) return Task::kNone;
  const RemotePartition& remote = facts.remote;
  if (remote.manifest.empty()) {
    unchecked_from_.reset();
    lost_.reset();
  }
  const bool expires = has_expired_objects(facts);
  const bool has_higher_start = !remote.manifest.empty() && remote.manifest_start < remote.start;
  const bool updates = updates_.admit(upload_is_due(facts) || expires || has_higher_start, facts.now_ms);
  const OffsetGap expiring = expiring_range(facts);
  const bool checks = checks_.admit(unchecked_from_ || lost_ || expiring.begin < expiring.end, facts.now_ms);
  const std::array<std::pair<Task, bool>, 5> tasks{
      {{Task::kSweep, sweeps_.admit(sweep_is_due(remote, updates_.has_failed), facts.now_ms)},
       {Task::kCheck, checks && !lost_},
       {Task::kRepair, lost_ && facts.stable_end >= remote.end},
       {Task::kUpdate, updates},
       {Task::kExpire, updates_.has_failed && may_expire_ && expires}}};
  // The kinds take turns.
  for (const Task after : {task_, Task::kNone}) {
    for (const auto& [task, is_due] : tasks)
      if (is_due && task > after) return task;
  }
  return Task::kNone;
}

bool TieringMachine::Retries::admit(bool is_needed, std::int64_t now_ms) {
  has_failed = has_failed && is_needed;
  return is_needed && now_ms >= at_ms;
}

void TieringMachine::Retries::succeeded() {
  has_failed = false;
  backoff.reset();
}

bool TieringMachine::upload_is_due(const TieringFacts& facts) const {
  const TieringSettings& settings = facts.settings;
  if (settings.copy_disabled || facts.stable_end <= facts.upload_begin()) return false;
  const std::int64_t bytes = std::max<std::int64_t>(backlog_.bytes(facts.appended_bytes), 1);
  const std::int64_t waited_ms = backlog_.waited_ms(facts.now_ms);
  const bool frees_space = facts.disk_is_full || (facts.disk_is_nearly_full && bytes >= kEarlyUploadBytesMin);
  if (continues_upload_ || frees_space || reaches_limit(waited_ms, settings.local_retention_ms) ||
      reaches_limit(bytes, settings.local_retention_bytes))
    return true;
  return (bytes >= settings.upload_bytes || waited_ms >= settings.upload_ms) &&
         (reaches_limit(waited_ms, settings.copy_lag_ms) || reaches_limit(bytes, settings.copy_lag_bytes));
}

bool TieringMachine::has_expired_objects(const TieringFacts& facts) const {
  const RemotePartition& remote = facts.remote;
  if (remote.manifest.empty() || remote.totals.objects == 0) return false;
  if (!remote.has_records() || has_gap(remote) || facts.local_start > remote.end) return false;
  const std::int64_t log_bytes = remote.totals.bytes + backlog_.bytes_min(facts.appended_bytes);
  return facts.retention.is_step_due(remote.totals, log_bytes, facts.ages);
}

void TieringMachine::begin(Task task) {
  protocol::check(stage_ == Stage::kIdle, "a task begins only when the previous one has ended");
  stage_ = Stage::kWorking;
  task_ = task;
}

UpdatePlan TieringMachine::plan_for(const TieringFacts& facts) const {
  const bool is_cached = manifest_ != nullptr && manifest_->upload == facts.remote.manifest;
  return {.before = facts.remote,
          .begin = facts.upload_begin(),
          .end = facts.upload_begin(),
          .object_bytes = std::clamp(facts.settings.upload_bytes, kUploadObjectBytesMin, kUploadObjectBytesMax),
          .retention = facts.retention,
          .backlog_bytes_min = backlog_.bytes_min(facts.appended_bytes),
          .ages = facts.ages,
          .looks_first = !has_looked_,
          .manifest = is_cached ? manifest_ : nullptr};
}

UpdatePlan TieringMachine::begin_update(const TieringFacts& facts) {
  begin(Task::kUpdate);
  UpdatePlan plan = plan_for(facts);
  has_range_ = upload_is_due(facts);
  if (has_range_) plan.end = facts.stable_end;
  planned_end_ = plan.end;
  planned_ms_ = facts.now_ms;
  planned_bytes_ = planned_end_ == facts.end ? std::optional(facts.appended_bytes) : std::nullopt;
  return plan;
}

UpdatePlan TieringMachine::begin_repair(const TieringFacts& facts) {
  begin(Task::kRepair);
  UpdatePlan plan = plan_for(facts);
  plan.begin = std::clamp(facts.local_start, facts.remote.start, facts.remote.end);
  plan.end = facts.remote.end;
  planned_ms_ = facts.now_ms;
  plan.lost = std::exchange(lost_, std::nullopt);  // a further attempt follows a further check
  return plan;
}

UpdatePlan TieringMachine::begin_expiry(const TieringFacts& facts) {
  begin(Task::kExpire);
  may_expire_ = false;
  return plan_for(facts);
}

CheckPlan TieringMachine::begin_check(const TieringFacts& facts) {
  begin(Task::kCheck);
  // If the new objects cannot be read either, a further upload would not help.
  const bool replaces_unreadable = checks_.has_failed && !has_repaired_;
  const OffsetGap expiring = expiring_range(facts);
  if (!unchecked_from_) return {facts.remote, expiring.begin, expiring.end, verified_end_, false, replaces_unreadable};
  const storage::Offset from = std::max({facts.local_start, facts.remote.start, *unchecked_from_});
  return {facts.remote, from, facts.remote.end, {}, true, replaces_unreadable};
}

// A full bucket takes no manifest. The committed start then suffices, although the last manifest lists what is deleted.
RemotePartition TieringMachine::begin_sweep(const TieringFacts& facts) {
  begin(Task::kSweep);
  RemotePartition state = facts.remote;
  if (updates_.has_failed) state.manifest_start = state.start;
  return state;
}

void TieringMachine::updated(RemoteUpdate update, ManifestPointer manifest) {
  protocol::check(stage_ == Stage::kWorking && (task_ == Task::kUpdate || task_ == Task::kRepair),
                  "only a running update finishes");
  stage_ = Stage::kCommitting;
  update_ = std::move(update);
  manifest_ = std::move(manifest);
  has_looked_ = true;
  if (task_ == Task::kUpdate) return updates_.succeeded();
  has_repaired_ = true;
  // A store that loses every object must not get them again without a pause.
  checks_.at_ms = planned_ms_ + checks_.backoff.next().count();
}

void TieringMachine::expired(storage::Offset start) {
  protocol::check(stage_ == Stage::kWorking && task_ == Task::kExpire, "only a running expiry finishes");
  stage_ = Stage::kCommitting;
  expired_end_ = start;
}

void TieringMachine::checked(const CheckPlan& plan, const CheckResult& result) {
  protocol::check(stage_ == Stage::kWorking && task_ == Task::kCheck, "only a running check finishes");
  stage_ = Stage::kIdle;
  lost_ = result.lost;
  if (!lost_) checks_.succeeded();
  has_repaired_ = has_repaired_ && lost_;
  // Only a check for local retention counts, because the objects may be damaged long after another one.
  verified_end_ = unchecked_from_ ? storage::Offset{0} : result.readable_end;
  // One lost object suggests more.
  if (lost_ || unchecked_from_) unchecked_from_ = result.readable_end;
  if (!lost_ && result.readable_end >= plan.state.end) unchecked_from_.reset();
}

void TieringMachine::swept(const SweptRange& range, std::size_t listed_objects, std::int64_t now_ms) {
  protocol::check(stage_ == Stage::kWorking && task_ == Task::kSweep, "only a running sweep finishes");
  stage_ = Stage::kCommitting;
  swept_ = range;
  sweeps_.succeeded();
  sweeps_.at_ms = now_ms + static_cast<std::int64_t>(listed_objects) * kSweepPauseMsPerObject;
}

void TieringMachine::failed(std::int64_t now_ms) {
  stage_ = Stage::kIdle;
  if (task_ == Task::kExpire) return;
  may_expire_ = may_expire_ || task_ == Task::kUpdate;
  Retries& others = task_ == Task::kSweep ? sweeps_ : checks_;
  Retries& retries = task_ == Task::kUpdate ? updates_ : others;
  retries.has_failed = true;
  retries.at_ms = now_ms + retries.backoff.next().count();
}

std::optional<RemotePartition> TieringMachine::decide(const RemotePartition& latest,
                                                      const TieringSettings& settings) const {
  protocol::check(awaits_commit(), "only a finished task is committed");
  if (task_ == Task::kSweep) return with_sweep(latest, swept_);
  if (task_ == Task::kExpire) return with_start(latest, expired_end_);
  // Local retention no longer waits for this upload, so the local log may not continue it.
  if (task_ == Task::kUpdate && settings.copy_disabled && update_.uploaded_objects > 0) return std::nullopt;
  return with_update(latest, update_);
}

void TieringMachine::commit_finished(const RemotePartition& latest) {
  stage_ = Stage::kIdle;
  const RemoteUpdate update = std::exchange(update_, {});
  if (task_ != Task::kUpdate || latest.manifest != update.next.manifest) return;
  if (first_commit_.empty()) first_commit_ = latest.manifest;
  if (update.uploaded_objects == 0) return;
  continues_upload_ = update.next.end < planned_end_;
  backlog_.uploaded(update.next.end, update.uploaded_bytes, !continues_upload_, planned_ms_);
  if (planned_bytes_ && !continues_upload_) backlog_.correct(*planned_bytes_);
}

}  // namespace braid::broker

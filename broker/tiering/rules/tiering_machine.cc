#include "broker/tiering/rules/tiering_machine.h"

#include <algorithm>
#include <utility>

#include "broker/tiering/rules/limits.h"
#include "protocol/base/check.h"

namespace braid::broker {
namespace {

bool reaches_limit(std::int64_t value, std::int64_t limit) { return limit >= 0 && value >= limit; }

bool sweep_is_due(const RemotePartition& remote) {
  if (remote.manifest.empty() || has_gap(remote)) return false;
  return remote.swept_start < remote.manifest_start ||
         remote.manifest.sequence - remote.swept_sequence >= kManifestsPerSweep;
}

}  // namespace

TieringMachine::Task TieringMachine::observe(const TieringFacts& facts, const LocalSpans& spans) {
  // During a task the committed end may already be that of the task, which commit_finished() accounts for.
  if (stage_ == Stage::kIdle && !backlog_.is_measured_from(facts.upload_begin()))
    backlog_.measure(spans(), facts.upload_begin(), facts.appended_bytes, facts.now_ms);
  backlog_.observe(facts.stable_end, facts.end, facts.appended_bytes, facts.now_ms);
  if (stage_ != Stage::kIdle) return Task::kNone;
  // The two kinds take turns, and each has its own pause after a failure, so that neither can starve the other.
  if (facts.now_ms >= sweep_at_ms_ && sweep_is_due(facts.remote) && task_ != Task::kSweep) return Task::kSweep;
  if (facts.now_ms >= retry_at_ms_ && (upload_is_due(facts) || start_is_due(facts))) return Task::kUpdate;
  return facts.now_ms >= sweep_at_ms_ && sweep_is_due(facts.remote) ? Task::kSweep : Task::kNone;
}

bool TieringMachine::upload_is_due(const TieringFacts& facts) const {
  const TieringSettings& settings = facts.settings;
  if (settings.copy_disabled || facts.stable_end <= facts.upload_begin()) return false;
  const std::int64_t bytes = std::max<std::int64_t>(backlog_.bytes(facts.appended_bytes), 1);
  const std::int64_t waited_ms = backlog_.waited_ms(facts.now_ms);
  if (continues_upload_ || facts.disk_is_nearly_full || reaches_limit(waited_ms, settings.local_retention_ms) ||
      reaches_limit(bytes, settings.local_retention_bytes))
    return true;
  return (bytes >= settings.upload_bytes || waited_ms >= settings.upload_ms) &&
         (reaches_limit(waited_ms, settings.copy_lag_ms) || reaches_limit(bytes, settings.copy_lag_bytes));
}

bool TieringMachine::start_is_due(const TieringFacts& facts) const {
  const RemotePartition& remote = facts.remote;
  if (remote.manifest.empty()) return false;
  if (remote.manifest_start < remote.start) return true;
  if (!remote.has_records() || has_gap(remote) || facts.local_start > remote.end) return false;
  const std::int64_t log_bytes = remote.totals.bytes + backlog_.bytes_min(facts.appended_bytes);
  return facts.retention.expires(remote.totals.oldest_bytes, remote.totals.oldest_age_from_ms, log_bytes, facts.now_ms);
}

UpdatePlan TieringMachine::begin_update(const TieringFacts& facts) {
  protocol::check(stage_ == Stage::kIdle, "an update begins only when the previous task has ended");
  const storage::Offset begin = facts.upload_begin();
  has_range_ = upload_is_due(facts);
  planned_end_ = has_range_ ? facts.stable_end : begin;
  planned_ms_ = facts.now_ms;
  planned_bytes_ = planned_end_ == facts.end ? std::optional(facts.appended_bytes) : std::nullopt;
  stage_ = Stage::kWorking;
  task_ = Task::kUpdate;
  const bool is_cached = manifest_ != nullptr && manifest_->upload == facts.remote.manifest;
  return {.before = facts.remote,
          .begin = begin,
          .end = planned_end_,
          .object_bytes = std::clamp(facts.settings.upload_bytes, kUploadObjectBytesMin, kUploadObjectBytesMax),
          .retention = facts.retention,
          .backlog_bytes_min = backlog_.bytes_min(facts.appended_bytes),
          .now_ms = facts.now_ms,
          .looks_first = !has_looked_,
          .manifest = is_cached ? manifest_ : nullptr};
}

void TieringMachine::begin_sweep() {
  protocol::check(stage_ == Stage::kIdle, "a sweep begins only when the previous task has ended");
  stage_ = Stage::kWorking;
  task_ = Task::kSweep;
}

void TieringMachine::updated(RemoteUpdate update, ManifestPointer manifest) {
  protocol::check(stage_ == Stage::kWorking && task_ == Task::kUpdate, "only a running update finishes");
  stage_ = Stage::kCommitting;
  update_ = std::move(update);
  manifest_ = std::move(manifest);
  has_looked_ = true;
  backoff_.reset();
}

void TieringMachine::swept(const SweptRange& range, std::size_t listed_objects, std::int64_t now_ms) {
  protocol::check(stage_ == Stage::kWorking && task_ == Task::kSweep, "only a running sweep finishes");
  stage_ = Stage::kCommitting;
  swept_ = range;
  has_failed_sweep_ = false;
  sweep_at_ms_ = now_ms + static_cast<std::int64_t>(listed_objects) * kSweepPauseMsPerObject;
  backoff_.reset();
}

void TieringMachine::failed(std::int64_t now_ms) {
  stage_ = Stage::kIdle;
  if (task_ == Task::kSweep) has_failed_sweep_ = true;
  (task_ == Task::kSweep ? sweep_at_ms_ : retry_at_ms_) = now_ms + backoff_.next().count();
}

std::optional<RemotePartition> TieringMachine::decide(const RemotePartition& latest,
                                                      const TieringSettings& settings) const {
  protocol::check(awaits_commit(), "only a finished task is committed");
  if (task_ == Task::kSweep) return with_sweep(latest, swept_);
  // Local retention no longer waits for this upload, so the local log may not continue it.
  if (settings.copy_disabled && update_.uploaded_objects > 0) return std::nullopt;
  return with_update(latest, update_);
}

void TieringMachine::commit_finished(const RemotePartition& latest) {
  stage_ = Stage::kIdle;
  const RemoteUpdate update = std::exchange(update_, {});
  if (task_ != Task::kUpdate || latest.manifest != update.next.manifest || update.uploaded_objects == 0) return;
  continues_upload_ = update.next.end < planned_end_;
  backlog_.uploaded(update.next.end, update.uploaded_bytes, !continues_upload_, planned_ms_);
  if (planned_bytes_ && !continues_upload_) backlog_.correct(*planned_bytes_);
}

}  // namespace braid::broker

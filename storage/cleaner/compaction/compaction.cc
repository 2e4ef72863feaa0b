#include "storage/cleaner/compaction/compaction.h"

#include <algorithm>
#include <utility>

namespace braid::storage {

Result<void> CompactionJob::run_round(const CleanerRound& round) {
  if (!round.settings.compaction_enabled) cancel();
  if (!round.checks.compaction || !round.settings.compaction_enabled) return protocol::ok();
  queue_.clear();
  access_.blocked_compactions().keep_compacted(round.survey);
  std::map<PartitionId, CompactionHoles> known = std::exchange(holes_, {});
  if (partition_) holes_.insert(known.extract(partition_->id));  // its pass refers to the node
  std::int64_t sharers = 0;
  for (const SurveyedPartition& partition : round.survey) {
    if (!partition.policy.compacts) continue;
    holes_.insert(known.extract(partition.id));
    if (partition.is_in_shared_files()) ++sharers;
    // The survey of the current partition will be outdated when its turn comes again.
    if (!partition_ || partition_->id != partition.id) queue_.put(partition);
  }
  due_ms_ = partition_ ? 0 : INT64_MAX;
  options_.key_bytes_max = round.settings.key_bytes_max;
  options_.sharers = std::max<std::int64_t>(sharers, 1);
  return protocol::ok();
}

void CompactionJob::clock_jumped(std::int64_t /*from_ms*/, std::int64_t /*to_ms*/) {
  check_.reset();
  due_ms_ = 0;
}

void CompactionJob::cancel() {
  access_.blocked_compactions().clear();
  queue_.clear();
  drop_partition();
}

Result<void> CompactionJob::step(std::int64_t now_ms) {
  SegmentCommits commits(access_);
  do {
    if (!partition_) partition_ = queue_.take();
    if (pass_ == nullptr && access_.is_replacing(partition_->entry.key)) {  // a segment is being shrunk
      drop_partition();
      continue;
    }
    const bool was_due = due_end_.has_value();
    const Result<Work> work = was_due ? compact(now_ms, commits) : check(now_ms);
    if (work.has_error()) TRY_DO(access_.contain(work.error(), "compaction", *partition_));
    if (work.has_value() && *work == Work::kDone) access_.blocked_compactions().forget(partition_->id);
    if (work.has_error() || *work == Work::kDone) drop_partition(work.has_value() && !was_due);
    if (was_due && partition_) break;  // the sweep frees a replaced range before the next one is copied
  } while (has_work() && !commits.is_full() && !access_.step_is_over());
  return commits.commit();
}

Result<Work> CompactionJob::check(std::int64_t now_ms) {
  if (!check_) check_.emplace(access_, *partition_, now_ms);
  TRY(const Work work, check_->step());
  if (work == Work::kRemains) return work;
  due_end_ = check_->due_end();
  options_.begin = partition_->dirty_begin();
  return done_if(!due_end_);
}

Result<Work> CompactionJob::compact(std::int64_t now_ms, SegmentCommits& commits) {
  TRY_DO(access_.refresh_if_current(*partition_));
  if (pass_ == nullptr) {
    options_.begin = std::max(options_.begin, partition_->entry.start);
    options_.end = *due_end_;
    TRY_DO(commits.prepare());
    TRY(pass_, CompactionPass::begin(access_, *partition_, holes_[partition_->id], options_));
  }
  TRY(const Work work, pass_->step(now_ms, commits));
  if (work == Work::kRemains) return work;
  options_.begin = std::max(pass_->next_begin(), partition_->entry.start);
  pass_ = nullptr;
  return done_if(options_.begin >= *due_end_);
}

std::optional<PartitionId> CompactionJob::moved_partition() const {
  return pass_ != nullptr && pass_->moves_boundary() ? std::optional(partition_->id) : std::nullopt;
}

void CompactionJob::drop_partition(bool is_settled) {
  due_ms_ = std::min(due_ms_, is_settled ? check_->valid_until_ms() : 0);
  pass_ = nullptr;
  if (partition_ && holes_[partition_->id].empty()) holes_.erase(partition_->id);
  due_end_.reset();
  check_.reset();
  partition_.reset();
}

}  // namespace braid::storage

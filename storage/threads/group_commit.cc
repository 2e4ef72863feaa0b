#include "storage/threads/group_commit.h"

#include <algorithm>
#include <utility>

namespace braid::storage {

using protocol::Instant;

void GroupCommit::set_concurrent(bool enabled) {
  is_concurrent_ = enabled;
  expected_ = 0;
  delegated_ = {};
}

bool GroupCommit::gathers(Instant now, Appends appends) {
  if (const std::optional<std::int64_t> queued = std::exchange(queued_at_sync_, std::nullopt))
    expect_returns(now, *queued);
  const std::int64_t pending = appends.durable_batches - started_.durable_batches;
  const std::int64_t pending_bytes = appends.end.value - started_.end.value;
  if (pending > 0 && pending < expected_ && now < gather_until_ && pending_bytes <= kGatherBytesMax) {
    if (!pending_before_wait_) pending_before_wait_ = pending;
    return true;
  }
  if (!pending_before_wait_ && now >= gather_until_) has_seen_overlap_ = false;  // those clients have not returned
  judge_wait(pending);
  if (pending > 0) expected_ = 0;
  batches_ = pending;
  bytes_ = pending_bytes;
  started_ = appends;
  started_at_ = now;
  return false;
}

void GroupCommit::synced(std::int64_t durable_batches) {
  if (batches_ > 0) queued_at_sync_ = std::max<std::int64_t>(durable_batches - started_.durable_batches, 0);
}

void GroupCommit::expect_returns(Instant now, std::int64_t queued) {
  // The shorter of two commits, so that one stalled fsync causes no long wait.
  const std::chrono::nanoseconds previous = std::exchange(duration_, now - started_at_);
  const std::chrono::nanoseconds wait = std::min(std::min(previous, duration_) / 2, kGatherTimeMax);
  has_seen_overlap_ = has_seen_overlap_ || queued > 0;
  const bool may_pay = is_concurrent_ && has_seen_overlap_ && wait >= kGatherTimeMin && bytes_ <= kGatherBytesMax;
  expected_ = may_pay && commits_to_skip_ == 0 ? queued + batches_ : 0;
  expected_returns_ = batches_;
  gather_until_ = now + wait;
  commits_to_skip_ = std::max(commits_to_skip_ - 1, 0);
}

// In half a commit, producers at a fixed rate send half as much as the last commit held. Those that waited for it send
// all of it again. A failure outweighs a success, because chance produces both.
void GroupCommit::judge_wait(std::int64_t pending) {
  const std::optional<std::int64_t> before = std::exchange(pending_before_wait_, std::nullopt);
  if (!before) return;
  const std::int64_t missing = expected_ - pending;
  if (pending > *before && 4 * missing <= expected_returns_) {
    backoff_commits_ = backoff_commits_ * 3 / 4;
    return;
  }
  has_seen_overlap_ = false;
  backoff_commits_ = std::min(2 * backoff_commits_ + 2, kGatherBackoffCommitsMax);
  commits_to_skip_ = backoff_commits_;
}

GroupCommit::Sync GroupCommit::sync_for(Instant now, const Log& log) {
  const LogPosition covered = std::max(log.synced, delegated_);
  if (std::exchange(seen_written_, log.written) <= covered) sync_at_ = now + bounds_.interval;
  // A background fsync that starts halfway can finish before flush.bytes stops the writer.
  const bool is_halfway = is_concurrent_ && log.written.value - covered.value >= bounds_.bytes / 2;
  const bool is_due = log.written > covered && (log.requested > covered || is_halfway || now >= sync_at_);
  const LogPosition required =
      is_due && !is_concurrent_
          ? log.written
          : std::min(log.written, std::max(log.awaited, LogPosition{log.written.value - bounds_.bytes + 1}));
  if (required > log.synced) return {.required = required};
  if (is_due) delegated_ = log.written;
  return {.in_background = is_due};
}

std::optional<Instant> GroupCommit::next_step(LogPosition synced) const {
  if (pending_before_wait_) return gather_until_;
  if (seen_written_ > std::max(synced, delegated_)) return sync_at_;
  return std::nullopt;
}

}  // namespace braid::storage

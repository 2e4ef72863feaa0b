// Fetching, acknowledging and locks. Loading and storing the state are in share_partition_state.cc.
#include "broker/share/delivery/share_partition.h"

#include <algorithm>
#include <utility>

#include "broker/partition/hosted_store.h"
#include "broker/share/delivery/limits.h"

namespace braid::broker {

using protocol::ErrorCode;

SharePartition::SharePartition(DeliveryContext& context, ShareKey key, Partition& source)
    : context_(context),
      key_(std::move(key)),
      source_(&source),
      leader_epoch_(source.leader_epoch()),
      settings_(context.environment, key_.group),
      lock_timer_(context.registry.lane().loop()) {
  source.follow(*this);
}

void SharePartition::partition_changed(std::size_t /*bytes*/) {
  if (!source_->is_leader() || source_->leader_epoch() != leader_epoch_) return end(ErrorCode::kNotLeaderOrFollower);
  if (!records_) return;
  records_->skip_deleted(source_->view().start.value);
  records_changed();
}

void SharePartition::end(ErrorCode reason) {
  if (has_ended()) return;
  source_ = nullptr;
  end_reason_ = reason;
  Follower::unlink();
  set_base_hook::unlink();
  lock_timer_.cancel();
  for (const ShareWatcher& watcher : watchers_) watcher.signal->wake();
  release_write_waiters();
}

void SharePartition::records_changed() {
  is_dry_ = false;
  if (records_->has_changes()) request_write();
  offer();
}

// -- fetching

Isolation SharePartition::isolation() {
  return settings_.get().reads_committed ? Isolation::kReadCommitted : Isolation::kReadUncommitted;
}

bool SharePartition::can_acquire() {
  if (!is_ready() || is_reading_ || is_dry_ || is_stalled_) return false;
  records_->set_rules(settings_.get().rules);
  return records_->room() > 0 && records_->next_offset() < readable_end();
}

void SharePartition::offer() {
  if (watchers_.empty() || !can_acquire()) return;
  for (ShareWatcher& watcher : watchers_) {
    if (!watcher.signal->wake()) continue;
    watcher.unlink();
    return watchers_.push_back(watcher);
  }
}

std::size_t SharePartition::acquirable_bytes() {
  return average_record_bytes(source_->view()) * static_cast<std::size_t>(readable_end() - records_->next_offset());
}

/// Reads little more than can be acquired, because the rest would be read again for the next member.
SharePartition::PlannedRead SharePartition::plan_read(std::int64_t records_max, bool is_view) {
  const std::int64_t wanted = std::min(records_max, records_->room());
  storage::ReadRequest request{storage::Offset{records_->next_offset()}, storage::Offset{readable_end()},
                               kShareReadBytesMax};
  const std::size_t expected_bytes = average_record_bytes(source_->view()) * static_cast<std::size_t>(wanted);
  if (is_view || request.from < source_->view().compacted_end) {
    request.bytes_max = std::min(request.bytes_max, std::max(kSparseReadBytesMin, expected_bytes));
  } else {
    request.end.value = std::min(request.end.value, records_->end_offset() + wanted);
    if (request.from.value < records_->end_offset())  // much of what follows may be locked or complete
      request.bytes_max = std::min(request.bytes_max, std::max(kSparseReadBytesMin, 2 * expected_bytes));
  }
  return {request, isolation(), std::min(wanted, request.end.value - request.from.value)};
}

SharePartition::Delivery SharePartition::acquire(ShareRead& read, AcquireRequest request) {
  is_reading_ = false;
  const VisibleReader::Outcome& outcome = read.outcome();
  // The partition announces a new log start once that is durable.
  if (has_ended() || outcome.trimmed) return {};
  if (read.scan_error()) source_->store().report_read_error(*source_, read.request().from, read.scan_error());
  Delivery delivery{.error = outcome.error ? outcome.error : read.scan_error()};
  const bool is_empty = read.offsets().end == read.offsets().begin;
  if (is_empty && !delivery.error && !outcome.stale && !outcome.has_more) {
    // Compaction may have removed all that was asked for, which changes the next plan.
    if (read.request().end.value < readable_end() && read.request().from < source_->view().compacted_end)
      is_dry_ = false;
    offer();
    return delivery;
  }
  if (!is_empty && request.records_max > 0) {
    request.lock_due = lane().clock().now() + settings_.get().lock_duration;
    delivery.ranges = records_->acquire(read.offsets(), request);
  }
  if (!delivery.ranges.empty()) {
    delivery.batches = read.take_batches(delivery.ranges);
    arm_lock_timer(request.lock_due);
  }
  for (const AcquiredRange& range : delivery.ranges)
    context_.counters.acquired += static_cast<std::uint64_t>(range.last - range.first + 1);
  records_changed();
  return delivery;
}

// -- acknowledging

ErrorCode SharePartition::acknowledge(LockHolder holder, std::span<const Acknowledgement> verdicts) {
  const ShareSettings& settings = settings_.get();
  const bool renews = std::ranges::count(verdicts, AcknowledgeType::kRenew, &Acknowledgement::type) > 0;
  if (renews && !settings.allows_renewal) return ErrorCode::kInvalidRecordState;
  records_->set_rules(settings.rules);
  const std::int64_t start = records_->start_offset();
  const protocol::Instant renewed_due = lane().clock().now() + settings.lock_duration;
  const ErrorCode error = records_->acknowledge(holder, verdicts, renewed_due);
  if (error != ErrorCode::kNone) return error;
  if (renews) arm_lock_timer(renewed_due);
  for (const Acknowledgement& verdict : verdicts) {
    if (verdict.last >= start)
      context_.counters.acknowledged[static_cast<std::size_t>(verdict.type)] +=
          static_cast<std::uint64_t>(verdict.last - std::max(verdict.first, start) + 1);
  }
  records_changed();
  return ErrorCode::kNone;
}

void SharePartition::release_all(LockHolder holder) {
  records_->set_rules(settings_.get().rules);
  records_->release_all(holder);
  records_changed();
}

/// One timer runs until the earliest lock is due. It is not moved when that lock ends early.
void SharePartition::arm_lock_timer(protocol::Instant due) {
  if (lock_timer_due_ && *lock_timer_due_ <= due) return;
  lock_timer_due_ = due;
  lock_timer_.expires_after(due - lane().clock().now());
  lock_timer_.on_expiry([weak = weak_from_this()] {
    const Self self = weak.lock();
    if (self && self->is_ready()) self->expire_locks();
  });
}

void SharePartition::expire_locks() {
  lock_timer_due_.reset();
  records_->set_rules(settings_.get().rules);
  context_.counters.expired_locks += static_cast<std::uint64_t>(records_->expire_locks(lane().clock().now()));
  if (const auto due = records_->next_lock_due()) arm_lock_timer(*due);
  records_changed();
}

}  // namespace braid::broker

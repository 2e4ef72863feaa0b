// Fetching, acknowledging and locks. Loading and storing the state are in share_partition_state.cc.
#include "broker/share/delivery/share_partition.h"

#include <algorithm>
#include <string>
#include <utility>

#include "broker/config/excerpt.h"
#include "broker/logging/log.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/read/offset_lookup.h"
#include "broker/runtime/spawn.h"
#include "broker/share/delivery/limits.h"

namespace braid::broker {

using protocol::ErrorCode;

SharePartition::SharePartition(DeliveryContext& context, ShareKey key, Partition& source)
    : context_(context),
      key_(std::move(key)),
      source_(&source),
      leader_epoch_(source.leader_epoch()),
      settings_(context.environment, key_.group),
      timer_(context.registry.lane().loop()),
      idle_timer_(context.registry.lane().loop()) {
  source.follow(*this);
}

void SharePartition::partition_changed(std::size_t /*bytes*/) {
  if (!source_->is_leader() || source_->leader_epoch() != leader_epoch_) return end(ErrorCode::kNotLeaderOrFollower);
  if (!records_) return;
  skip_deleted();
  records_changed();
}

void SharePartition::skip_deleted() {
  const std::int64_t waiting_before = records_->waiting_count();
  records_->skip_deleted(source_->log_start().value);
  const std::int64_t lost = waiting_before - records_->waiting_count();
  if (lost == 0) return;
  context_.counters.deleted_while_waiting += static_cast<std::uint64_t>(lost);
  if (const auto suppressed = context_.log_rate.admit(lane().clock().now()))
    log(LogLevel::kWarning, "share", "retention or DeleteRecords removed records that were waiting for redelivery",
        {{"group", excerpt(key_.group)},
         {"topic", source_->topic().name},
         {"partition", std::to_string(key_.partition)},
         {"records", std::to_string(lost)},
         {"suppressed", std::to_string(*suppressed)}});
}

void SharePartition::end(ErrorCode reason) {
  if (has_ended()) return;
  source_ = nullptr;
  end_reason_ = reason;
  Follower::unlink();
  set_base_hook::unlink();
  timer_.cancel();
  idle_timer_.cancel();
  for (const ShareWatcher& watcher : watchers_) {
    watcher.activate();
    watcher.signal->wake();
  }
  release_write_waiters();
}

void SharePartition::records_changed() {
  is_dry_ = false;
  if (records_->has_changes()) request_write();
  if (records_->has_retries() && !std::exchange(stays_loaded_, true))
    spawn(lane().loop(), stay_loaded(shared_from_this()));
  if (stays_loaded_ && !records_->has_retries()) idle_timer_.cancel();
  offer();
}

// -- fetching

Isolation SharePartition::isolation() {
  return settings_.get().reads_committed ? Isolation::kReadCommitted : Isolation::kReadUncommitted;
}

bool SharePartition::can_acquire() {
  if (!is_ready() || is_reading_ || is_dry_ || is_stalled_ || committed_write_ < validating_write_) return false;
  records_->set_rules(settings_.get().rules);
  return records_->room() > 0 && records_->next_offset() < readable_end();
}

void SharePartition::offer() {
  if (watchers_.empty() || !can_acquire()) return;
  for (const ShareWatcher& watcher : watchers_) watcher.activate();
  for (ShareWatcher& watcher : watchers_) {
    if (!watcher.signal->wake()) continue;
    watcher.unlink();
    return watchers_.push_back(watcher);
  }
}

std::size_t SharePartition::acquirable_bytes() {
  return average_record_bytes(*source_) * static_cast<std::size_t>(readable_end() - records_->next_offset());
}

/// Reads little more than can be acquired, because the rest would be read again for the next member.
SharePartition::PlannedRead SharePartition::plan_read(std::int64_t records_max, bool is_view) {
  const std::int64_t wanted = std::min(records_max, records_->room());
  storage::ReadRequest request{storage::Offset{records_->next_offset()}, storage::Offset{readable_end()},
                               kShareReadBytesMax};
  const std::size_t expected_bytes = average_record_bytes(*source_) * static_cast<std::size_t>(wanted);
  if (is_view || may_be_compacted(*source_, request.from)) {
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
  // The partition announces a new log start once that is durable, and remote records once they are loaded.
  if (has_ended()) return {};
  if (outcome.trimmed || outcome.pending) {
    offer();  // in case it did so during the read
    return {};
  }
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
    arm_timer(request.lock_due);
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
  const protocol::Instant now = lane().clock().now();
  const protocol::Instant renewed_due = now + settings.lock_duration;
  const ErrorCode error = records_->acknowledge(holder, verdicts, now, renewed_due);
  if (error != ErrorCode::kNone) return error;
  if (renews) arm_timer(renewed_due);
  if (std::ranges::count(verdicts, AcknowledgeType::kRelease, &Acknowledgement::type) > 0) arm_timer_for_backoff(now);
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
  const protocol::Instant now = lane().clock().now();
  records_->release_all(holder, now);
  arm_timer_for_backoff(now);
  records_changed();
}

// -- ending locks and waits

/// One timer runs until the earliest lock or wait is due. It is not moved when a lock ends early.
void SharePartition::arm_timer(protocol::Instant due) {
  if (timer_due_ && *timer_due_ <= due) return;
  timer_due_ = due;
  timer_.expires_after(std::max<Timer::Duration>(due - lane().clock().now(), kDeliveryTimerPauseMin));
  timer_.on_expiry([weak = weak_from_this()] {
    const Self self = weak.lock();
    if (self && self->is_ready()) self->expire();
  });
}

/// No wait is shorter than the first one, and expire() finds the exact time.
void SharePartition::arm_timer_for_backoff(protocol::Instant now) {
  if (records_->waiting_count() > 0) arm_timer(now + settings_.get().rules.backoff.after(1));
}

void SharePartition::expire() {
  timer_due_.reset();
  records_->set_rules(settings_.get().rules);
  context_.counters.expired_locks += static_cast<std::uint64_t>(records_->expire(lane().clock().now()));
  if (const auto due = records_->next_due()) arm_timer(*due);
  records_changed();
}

void SharePartition::settings_changed() {
  for (const ShareWatcher& watcher : watchers_) watcher.activate();
  if (is_ready() && (stays_loaded_ || records_->waiting_count() > 0)) arm_timer(lane().clock().now());
}

}  // namespace braid::broker

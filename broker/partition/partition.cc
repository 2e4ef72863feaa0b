#include "broker/partition/partition.h"

#include <algorithm>
#include <iterator>

#include "broker/partition/hosted_replica.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/mirror_state.h"
#include "broker/partition/partition_errc.h"
#include "broker/partition/remote/remote_state.h"
#include "storage/errors.h"

namespace braid::broker {

Partition::Partition(std::shared_ptr<PartitionedTopic> topic, HostedStore* host, Place place,
                     storage::Offset high_watermark, storage::LeaderEpoch epoch)
    : topic_(std::move(topic)),
      store_(host),
      place_(place),
      status_{.role = topic_->replicated ? ReplicaRole::kFollower : ReplicaRole::kLeader, .epoch = epoch},
      high_watermark_(high_watermark) {}

storage::PartitionView Partition::view() const { return store_->log().view(place_.stored); }

void Partition::raise_high_watermark(storage::Offset end, std::size_t bytes) {
  // Where the topic has stopped waiting for syncs, what still waits for one became visible with what came behind it.
  high_watermark_ = std::max(high_watermark_, end);
  if (!producers_.empty()) {
    const auto unstable = producers_.first_unstable_offset();
    producers_.commit(high_watermark_);
    if (producers_.first_unstable_offset() != unstable) bytes = 0;  // a whole transaction has become readable
  }
  for (auto next = followers_.begin(); next != followers_.end();) (next++)->partition_changed(bytes);
  release_commit_waiters(high_watermark_);
}

storage::Offset Partition::replicated_end() const {
  if (!topic_->replicated) return high_watermark_;
  return replica_ == nullptr ? storage::Offset{0} : std::min(replica_->watermarks().purge_limit, high_watermark_);
}

protocol::Result<void> Partition::check_writable(Acks acks) const {
  if (!is_writable()) return make_error_code(PartitionErrc::not_leader);
  if (acks == Acks::kAll && !status_.has_enough_replicas) return make_error_code(PartitionErrc::not_enough_replicas);
  return protocol::ok();
}

void Partition::await_commit(storage::Offset end, CommitWaiter& waiter) {
  if (store_->failed()) return waiter.committed(make_error_code(storage::StorageErrc::failed));
  if (!is_leader()) return waiter.committed(make_error_code(PartitionErrc::not_leader));
  if (end <= high_watermark_) return waiter.committed({});
  waiter.awaited_end_ = end;
  auto next = commit_waiters_.end();
  while (next != commit_waiters_.begin() && std::prev(next)->awaited_end_ > end) --next;
  commit_waiters_.insert(next, waiter);
}

void Partition::release_commit_waiters(storage::Offset end) {
  while (!commit_waiters_.empty() && commit_waiters_.front().awaited_end_ <= end) {
    CommitWaiter& waiter = commit_waiters_.front();
    commit_waiters_.pop_front();
    waiter.committed({});
  }
}

void Partition::fail_commit_waiters(const boost::system::error_code& error) {
  CommitWaiters failed;
  failed.swap(commit_waiters_);
  while (!failed.empty()) {
    CommitWaiter& waiter = failed.front();
    failed.pop_front();
    waiter.committed(error);
  }
}

protocol::Result<void> Partition::check_leader_epoch(std::int32_t known) const {
  constexpr std::int32_t kNotChecked = -1;
  if (known == kNotChecked || known == status_.epoch.value) return protocol::ok();
  return make_error_code(known < status_.epoch.value ? PartitionErrc::fenced_leader_epoch
                                                     : PartitionErrc::unknown_leader_epoch);
}

void Partition::apply_to_producers(const protocol::RecordBatch& batch, storage::Offset base,
                                   storage::LogPosition end_position, protocol::WallTime now, bool reversible) {
  const MirrorState* const mirror = settings().mirror.get();
  if (mirror != nullptr && mirror->is_from_source(place_.index, base.value))
    return producers_.apply_mirrored(batch, base, now, reversible);
  producers_.apply(batch, base, end_position, now, reversible);
}

storage::Offset Partition::last_stable_offset() const {
  return std::min(high_watermark_, producers_.first_unstable_offset().value_or(high_watermark_));
}

const RemotePartition* Partition::remote() const {
  return settings().remote == nullptr ? nullptr : settings().remote->find(place_.index);
}

// Without remote records, the local log is the whole log.
storage::Offset Partition::tiered_log_start() const {
  const RemotePartition* const state = remote();
  if (state == nullptr) return view().start;
  return state->has_records() ? state->start : std::max(state->start, view().start);
}

void Partition::changed() {
  for (auto next = followers_.begin(); next != followers_.end();) (next++)->partition_changed(0);
}

void Partition::removed() {
  UnkeptHook::unlink();
  while (!followers_.empty()) {
    Follower& follower = followers_.front();
    followers_.pop_front();
    follower.partition_removed();
  }
}

}  // namespace braid::broker

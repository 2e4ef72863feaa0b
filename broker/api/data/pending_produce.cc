#include "broker/api/data/pending_produce.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "broker/api/error_map.h"
#include "broker/api/node.h"

namespace braid::broker {

using protocol::ErrorCode;

PendingProduce::PendingProduce(Node& node, ProduceResults results, std::span<const ProduceBatch> batches,
                               int local_waits)
    : node_(node),
      results_(std::move(results)),
      waits_(static_cast<std::size_t>(std::ranges::count(batches, false, &ProduceBatch::is_rejected))),
      unresolved_count_(waits_.size()),
      local_waits_left_(local_waits) {}

void PendingProduce::start(Node& node, ProduceResults results, std::span<const ProduceBatch> batches,
                           const ProduceAppender& appender, std::optional<protocol::Instant> deadline,
                           std::shared_ptr<ProduceBacklog> backlog) {
  PendingProduce& pending = node.lane.pending().add(
      std::make_unique<PendingProduce>(node, std::move(results), batches, appender.acknowledgements()));
  if (deadline) node.lane.deadlines().add(pending, *deadline);
  if (std::ranges::any_of(batches, &ProduceBatch::has_producer_id)) {
    pending.backlog_ = std::move(backlog);
    pending.backlog_->requests.push_back(pending);
  }
  auto next = pending.waits_.begin();
  for (const ProduceBatch& batch : batches) {
    if (batch.result->error_code == ErrorCode::kNotLeaderOrFollower) pending.expedite_response();
    if (batch.is_rejected()) continue;
    PartitionWait& wait = *next++;
    wait.owner = &pending;
    wait.result = batch.result;
    wait.partition = batch.partition;
    wait.needs_replicas = batch.replicated_end.has_value();
    // The high watermark implies the local copy, except just after the topic has begun to require fsyncs.
    wait.needs_local_log = !wait.needs_replicas || (!batch.partition->status().requires_fsync &&
                                                    batch.partition->durability() == storage::Durability::kSynced);
    if (wait.needs_local_log && node.stores.replication() != nullptr) batch.partition->follow(wait);
    if (wait.needs_replicas) batch.partition->await_commit(*batch.replicated_end, wait);
  }
  appender.await(pending);  // This comes last, because it may finish the operation.
}

void PendingProduce::PartitionWait::committed(const boost::system::error_code& error) {
  needs_replicas = false;
  if (error || !needs_local_log) owner->resolve(*this, to_kafka(error));
  owner->finish_if_done();
}

/// A leader that was replaced during the wait acknowledges nothing, because its successor may lack the batch.
void PendingProduce::PartitionWait::partition_changed(std::size_t /*bytes*/) {
  if (!partition->is_leader()) partition_removed();
}

void PendingProduce::PartitionWait::partition_removed() {
  owner->resolve(*this, ErrorCode::kNotLeaderOrFollower);
  owner->finish_if_done();
}

void PendingProduce::acknowledged(bool reached) {
  if (--local_waits_left_ > 0 && reached) return;
  for (PartitionWait& wait : waits_) {
    if (!std::exchange(wait.needs_local_log, false)) continue;
    wait.Follower::unlink();
    if (!reached || !wait.needs_replicas) resolve(wait, reached ? ErrorCode::kNone : ErrorCode::kKafkaStorageError);
  }
  finish_if_done();
}

void PendingProduce::disk_is_full() { give_up(ErrorCode::kKafkaStorageError); }

void PendingProduce::passed() { give_up(ErrorCode::kRequestTimedOut); }

/// The first outcome of a partition is final.
void PendingProduce::resolve(PartitionWait& wait, ErrorCode error) {
  if (wait.result == nullptr) return;
  std::exchange(wait.result, nullptr)->error_code = error;
  wait.CommitHook::unlink();
  wait.Follower::unlink();
  --unresolved_count_;
  if (error != ErrorCode::kNone) expedite_response();
}

/// Requests leave the backlog here, so each is visited once.
void PendingProduce::expedite_response() {
  const protocol::Instant latest = node_.clock.now() + kErrorDelayMax;
  while (ProduceBacklogHook::is_linked()) {
    PendingProduce& oldest = backlog_->requests.front();
    backlog_->requests.pop_front();
    if (oldest.due > latest) oldest.Deadline::Hook::unlink();
    node_.lane.deadlines().add(oldest, latest);
  }
}

/// Responds now, with `error` for the partitions that still wait.
void PendingProduce::give_up(ErrorCode error) {
  if (has_responded_) return;
  for (PartitionWait& wait : waits_) resolve(wait, error);
  finish_if_done();
}

void PendingProduce::finish_if_done() {
  if (unresolved_count_ > 0) return;
  if (!std::exchange(has_responded_, true)) results_.send(node_);
  if (local_waits_left_ == 0) node_.lane.pending().remove(*this);
}

}  // namespace braid::broker

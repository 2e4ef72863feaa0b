#include "broker/replication/machine/leader_machine.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "broker/replication/machine/impairment_rules.h"
#include "broker/replication/machine/limits.h"
#include "broker/replication/machine/offset_order.h"
#include "broker/replication/protocol/recovery_rules.h"
#include "broker/replication/protocol/resignation.h"
#include "broker/replication/protocol/safety_rules.h"
#include "broker/replication/protocol/slow_replicas.h"

namespace braid::broker {
namespace {

/// The part of the log up to `end` that all in-sync followers have acknowledged.
storage::Offset end_held_by_followers(const TrackedReplica& replica, storage::Offset end) {
  for (const FollowerProgress& follower : replica.term.followers)
    if (counts_as_in_sync(replica.state, replica.proposal.isr, follower.broker))
      end = std::min(end, follower.acked_end);
  return end;
}

storage::Offset end_held_by_isr(const TrackedReplica& replica) {
  return end_held_by_followers(replica, replica.acknowledged_end());
}

/// A leader that hands over because its disk is slow does not wait for that disk. Its successor has the whole log, and
/// the producers repeat the requests that are still waiting.
bool has_drained(const TrackedReplica& replica, bool is_slow) {
  const bool hands_over = replica.anticipates_hand_over() || replica.state.phase == PartitionPhase::kHandingOver;
  const storage::Offset end = replica.term.end;
  return end_held_by_followers(replica, is_slow && hands_over ? end : replica.acknowledged_end()) == end;
}

/// Replicas that are being added do not vote. The leader must hold the records too, because it serves them.
storage::Offset end_held_by_majority(const TrackedReplica& replica) {
  const PartitionState& state = replica.state;
  const auto has_majority = [&](storage::Offset end) {
    std::size_t holders = has_broker(state.adding, state.leader) ? 0 : 1;
    for (const FollowerProgress& follower : replica.term.followers)
      if (follower.acked_end >= end && !has_broker(state.adding, follower.broker)) ++holders;
    return 2 * holders > state.replicas.size() - state.adding.size();
  };
  if (has_majority(replica.acknowledged_end())) return replica.acknowledged_end();
  storage::Offset end = kNoReplicaOffset;
  for (const FollowerProgress& follower : replica.term.followers)
    if (follower.acked_end > end && has_majority(follower.acked_end)) end = follower.acked_end;
  return end;
}

storage::Offset committed_end(const TrackedReplica& replica) {
  if (replica.state.mode == ReplicationMode::kMajority) return end_held_by_majority(replica);
  return has_enough_replicas(replica.state) ? end_held_by_isr(replica) : kNoReplicaOffset;
}

}  // namespace

void LeaderMachine::start(TrackedReplica& replica) {
  TrackedReplica::Term& term = replica.term;
  term.followers.reserve(replica.state.replicas.size() - 1);
  for (const BrokerId broker : replica.state.replicas)
    if (broker != context_.self && replica.find_follower(broker) == nullptr)
      term.followers.push_back({.broker = broker});
  if (term.started) return;

  ReplicaLogView log = context_.logs.view(replica.key);
  if (contradicts_remote_log(log)) {
    if (!restart_at_remote_end(replica, log)) return;
    log = context_.logs.view(replica.key);
  }
  if (log.last_epoch() > replica.epoch()) return;
  if (context_.logs.advance(replica.key, {replica.epoch(), log.end}).has_error()) return retry_later(replica);
  term.started = true;
  term.start = log.start;
  term.epoch_start = term.end = log.end;
  const storage::LogPosition position = context_.logs.sync(replica.key);
  context_.table.await_fsync(replica, position, true);
  shipper_.epoch_started(position);
}

void LeaderMachine::retry_later(TrackedReplica& replica) {
  context_.table.push(ReplicaTable::List::kBlocked, replica);
  context_.table.push(ReplicaTable::List::kTimed, replica);
}

bool LeaderMachine::restart_at_remote_end(TrackedReplica& replica, const ReplicaLogView& log) {
  if (log.start < log.end && !std::exchange(replica.term.has_set_aside, true)) {
    replica.awaits_files = true;
    context_.files.set_aside(replica.key, log.start);
    return false;
  }
  // Records that were restored from another cluster may have a higher epoch, which step() then asks for.
  const storage::LeaderEpoch epoch = std::max(replica.epoch(), storage::LeaderEpoch{log.remote_epoch.value + 1});
  const storage::Offset start = log.remote_end;
  if (context_.logs.reset(replica.key, {epoch, start}).has_error()) {
    retry_later(replica);
    return false;
  }
  replica.damaged_at = kNoReplicaOffset;
  context_.publish(replica, {start});
  return true;
}

std::optional<ReplicaProposal::Kind> LeaderMachine::step(TrackedReplica& replica) {
  if (!replica.term.started) {
    // Only a log that was written outside this cluster's history has a higher epoch.
    if (context_.logs.view(replica.key).last_epoch() > replica.epoch()) return ReplicaProposal::Kind::kRaiseEpoch;
    return std::nullopt;
  }
  const storage::Offset previous_high_watermark = replica.watermarks.high_watermark;
  move_watermarks(replica);
  check_leader_order(replica, previous_high_watermark);
  for (FollowerProgress& follower : replica.term.followers) {
    if (follower.stage == FollowerProgress::Stage::kClosed && context_.peers.contains(follower.broker))
      open_session(replica, follower);
    if (follower.stage == FollowerProgress::Stage::kPaused) shipper_.resume(replica, follower);
    if (follower.commit_due) send_commit(replica, follower);
  }
  // Only this leader's proposals can have added members to the ISR since its own state, and it counts those.
  const bool is_slow = context_.table.slow_latency_ms(replica) > 0;
  if (replica.anticipates_hand_over())
    return has_drained(replica, is_slow) ? std::optional(ReplicaProposal::Kind::kDrained) : std::nullopt;
  if (should_resign(replica)) return ReplicaProposal::Kind::kResign;
  review_isr(replica);
  if (!replica.proposal.isr.empty()) return ReplicaProposal::Kind::kChangeIsr;
  if (replica.state.phase != PartitionPhase::kServing && has_drained(replica, is_slow))
    return ReplicaProposal::Kind::kDrained;
  replica.proposal.successor = better_leader(context_, replica);
  if (replica.proposal.successor != kNoBroker) return ReplicaProposal::Kind::kHandOver;
  return std::nullopt;
}

bool LeaderMachine::relay(TrackedReplica& replica, ReplicaProposal::Kind kind) {
  const PartitionState& state = replica.state;
  const bool is_drained = kind == ReplicaProposal::Kind::kDrained;
  if ((!is_drained && kind != ReplicaProposal::Kind::kHandOver) || context_.table.slow_latency_ms(replica) == 0)
    return false;
  const BrokerId chosen = replica.anticipates_hand_over() ? replica.term.announced_successor : state.successor;
  const FollowerProgress* const successor = replica.find_follower(is_drained ? chosen : replica.proposal.successor);
  if (successor == nullptr || successor->acked_start == kNoReplicaOffset) return false;
  context_.host.send(
      successor->broker,
      StreamHandOver{replica.session(successor->session), std::max(state.partition_epoch, replica.term.announced_epoch),
                     is_drained, is_drained && can_do_without(context_, replica, state.isr, context_.self)});
  return true;
}

void LeaderMachine::anticipate_hand_over(TrackedReplica& replica, BrokerId successor, std::int32_t partition_epoch) {
  if (context_.table.slow_latency_ms(replica) == 0 || partition_epoch <= replica.term.announced_epoch) return;
  replica.term.announced_successor = successor;
  replica.term.announced_epoch = partition_epoch;
  context_.table.changed(replica);
}

void LeaderMachine::close_session(TrackedReplica& replica, BrokerId peer) {
  FollowerProgress* follower = replica.find_follower(peer);
  if (follower == nullptr) return;
  *follower = {.broker = peer,
               .needs_producers = follower->needs_producers || follower->producers_at != kNoReplicaOffset,
               .lag_target = follower->lag_target,
               .lag_since = follower->lag_since};
  context_.table.push(ReplicaTable::List::kReview, replica);
}

void LeaderMachine::trimmed(TrackedReplica& replica) {
  replica.term.start = context_.logs.view(replica.key).start;
  for (FollowerProgress& follower : replica.term.followers) announce_log_start(replica, follower);
  context_.table.changed(replica);
}

void LeaderMachine::receive(TrackedReplica& replica, BrokerId peer, const StreamOpened& opened) {
  FollowerProgress* follower = replica.find_follower(peer);
  if (follower == nullptr || follower->session != opened.session.number) return;
  if (follower->stage != FollowerProgress::Stage::kOpening) return;
  shipper_.start(replica, *follower, opened.end);
  announce_log_start(replica, *follower);
}

void LeaderMachine::receive(TrackedReplica& replica, BrokerId peer, const StreamReopen& /*reopen*/) {
  close_session(replica, peer);
}

void LeaderMachine::receive(TrackedReplica& replica, BrokerId peer, const StreamAck& ack) {
  FollowerProgress* follower = replica.find_follower(peer);
  if (follower == nullptr || follower->session != ack.session.number || ack.end > follower->sent_end) return;
  follower->acked_start = ack.start;
  follower->acked_end = ack.end;
  if (ack.start != kNoReplicaOffset && ack.end >= follower->producers_at) follower->producers_at = kNoReplicaOffset;
  context_.table.changed(replica);
}

void LeaderMachine::receive(TrackedReplica& replica, BrokerId peer, const StreamSlow& slow) {
  FollowerProgress* follower = replica.find_follower(peer);
  if (follower == nullptr || follower->session != slow.session.number) return;
  follower->slow_latency_ms = slow.latency_ms;
  context_.table.changed(replica);
}

void LeaderMachine::open_session(const TrackedReplica& replica, FollowerProgress& follower) {
  if (++last_session_ == 0) ++last_session_;
  follower.session = last_session_;
  follower.stage = FollowerProgress::Stage::kOpening;
  follower.opened_end = replica.term.end;
  const ReplicaLogView log = context_.logs.view(replica.key);
  context_.host.send(
      follower.broker,
      StreamOpen{replica.session(follower.session), log.start, log.end, {log.epochs.begin(), log.epochs.end()}});
}

void LeaderMachine::announce_log_start(const TrackedReplica& replica, FollowerProgress& follower) {
  if (follower.stage == FollowerProgress::Stage::kLive) {
    follower.commit_due = true;
  } else if (replica.term.start <= follower.sent_end && !context_.host.rewrites_records(replica.key)) {
    context_.host.send(follower.broker, StreamTrim{replica.session(follower.session), replica.term.start});
  }
}

void LeaderMachine::move_watermarks(TrackedReplica& replica) {
  const ReplicaWatermarks& old = replica.watermarks;
  storage::Offset committed = committed_end(replica);
  if (committed != kNoReplicaOffset) replica.resigned_at.reset();  // see kResignationInterval
  for (const FollowerProgress& follower : replica.term.followers) {
    if (context_.now >= follower.awaited_until) continue;
    committed = std::min(committed, follower.acked_end);
    context_.table.push(ReplicaTable::List::kTimed, replica);
  }
  const storage::Offset high_watermark = std::max(old.high_watermark, committed);
  ReplicaWatermarks next{high_watermark, high_watermark, replica.term.start};
  for (const FollowerProgress& follower : replica.term.followers) {
    if (must_hold_tombstones(replica.state, follower.broker))
      next.fully_replicated = std::clamp(follower.acked_end, storage::Offset{}, next.fully_replicated);
    if (has_broker(replica.state.isr, follower.broker))
      next.low_watermark = std::clamp(follower.acked_start, storage::Offset{}, next.low_watermark);
  }
  if (next.high_watermark != old.high_watermark || next.fully_replicated != old.fully_replicated) {
    for (FollowerProgress& follower : replica.term.followers)
      if (follower.stage == FollowerProgress::Stage::kLive) follower.commit_due = true;
  }
  context_.publish(replica, next);
}

void LeaderMachine::send_commit(const TrackedReplica& replica, FollowerProgress& follower) {
  follower.commit_due = false;
  const ReplicaLogView log{replica.term.start, replica.term.end};
  const storage::Offset start = may_follow_log_start(log, follower.sent_end) ? log.start : kNoReplicaOffset;
  context_.host.send(follower.broker,
                     StreamCommit{replica.session(follower.session), start, replica.watermarks.high_watermark,
                                  replica.watermarks.fully_replicated});
}

bool LeaderMachine::should_resign(TrackedReplica& replica) {
  const BrokerIds& lost = context_.contacts.lost();
  if (lost.empty() || resignation_successor(replica.state, lost, context_.brokers) == kNoBroker) return false;
  if (!replica.resigned_at || context_.now >= *replica.resigned_at + kResignationInterval ||
      context_.contacts.is_isolated())
    return true;
  context_.table.push(ReplicaTable::List::kTimed, replica);
  return false;
}

void LeaderMachine::review_isr(TrackedReplica& replica) {
  const auto is_member = [&](const FollowerProgress& each) { return has_broker(replica.state.isr, each.broker); };
  const auto belongs = [&](FollowerProgress& each) {
    if (has_broker(context_.contacts.lost(), each.broker)) return false;
    if (is_member(each)) return keeps_up(replica, each) && !is_too_slow(replica, each);
    return !keeps_out_slow_follower(context_, replica, each) && can_join(replica, each);
  };
  const auto is_unverified = [&](const FollowerProgress& each) {
    return has_broker(replica.state.unverified, each.broker);
  };
  bool differs = false;
  for (FollowerProgress& follower : replica.term.followers) {
    const bool member = is_member(follower);
    if (belongs(follower) != member || (member && is_unverified(follower) && is_confirmed(follower))) differs = true;
  }
  if (!differs || !replica.proposal.isr.empty()) return;

  replica.proposal.isr.push_back({context_.self, context_.epoch});
  for (FollowerProgress& follower : replica.term.followers) {
    if (!belongs(follower)) continue;
    // Without its epoch, a member stays in the ISR but remains unverified.
    const bool vouches = !is_unverified(follower) || is_confirmed(follower);
    replica.proposal.isr.push_back({follower.broker, vouches ? context_.brokers.status(follower.broker).epoch : 0});
  }
}

bool LeaderMachine::is_confirmed(const FollowerProgress& follower) const {
  return follower.acked_start != kNoReplicaOffset && follower.acked_end >= follower.opened_end &&
         may_join_isr(context_.brokers.status(follower.broker), context_.peers.at(follower.broker).epoch);
}

bool LeaderMachine::keeps_up(TrackedReplica& replica, FollowerProgress& follower) {
  if (follower.acked_end == replica.term.end) {
    follower.lag_target = kNoReplicaOffset;
    return true;
  }
  if (follower.acked_end >= follower.lag_target) {
    follower.lag_target = replica.term.end;
    follower.lag_since = context_.now;
  }
  context_.table.push(ReplicaTable::List::kTimed, replica);
  const auto lag = context_.now - follower.lag_since;
  return lag <= context_.settings.lag_time_max &&
         (replica.state.phase == PartitionPhase::kServing || lag <= kDrainLagTimeMax);
}

bool LeaderMachine::is_too_slow(TrackedReplica& replica, const FollowerProgress& member) {
  if (member.slow_latency_ms == 0 || replica.state.phase != PartitionPhase::kServing) return false;
  BrokerIds others{context_.self};
  for (FollowerProgress& other : replica.term.followers)
    if (other.broker != member.broker && has_broker(replica.state.isr, other.broker) && keeps_up(replica, other))
      others.push_back(other.broker);
  if (!meets_isr_floor(replica.state, others)) return false;
  context_.table.push(ReplicaTable::List::kTimed, replica);
  return can_do_without(context_, replica, std::move(others), member.broker);
}

bool LeaderMachine::can_join(TrackedReplica& replica, FollowerProgress& follower) {
  // An acknowledgement implies the log up to the epoch's start, which covers what earlier leaders committed.
  if (follower.stage != FollowerProgress::Stage::kLive || follower.acked_start == kNoReplicaOffset) return false;
  if (follower.acked_end < follower.lag_target) return false;
  if (follower.acked_end < follower.opened_end && has_broker(replica.state.unverified, follower.broker)) return false;
  // Both end with a change of the contacts, so they need no timer.
  if (context_.brokers.status(follower.broker).disk_full || context_.contacts.is_silent(follower.broker)) return false;
  if (!may_join_isr(context_.brokers.status(follower.broker), context_.peers.at(follower.broker).epoch)) {
    context_.table.push(ReplicaTable::List::kTimed, replica);
    return false;
  }
  if (follower.acked_end >= replica.watermarks.high_watermark) return true;
  // Elections in `majority` do not rely on the ISR, except that joining it ends a recovery.
  if (replica.state.mode == ReplicationMode::kMajority && !has_broker(replica.state.recovering, follower.broker))
    return true;
  const auto is_stopping = [&](BrokerId id) { return context_.brokers.status(id).stopping; };
  const bool is_needed = std::ranges::any_of(replica.state.isr, is_stopping);
  const std::chrono::milliseconds latency(is_needed ? follower.slow_latency_ms : 0);
  if (context_.now >= follower.awaited_until + (is_needed ? kReplicaTick : kJoinWaitInterval))
    follower.awaited_until = context_.now + kJoinWaitMax + kJoinWaitLatencies * latency;
  return false;
}

}  // namespace braid::broker

#include "broker/cluster/controller/leadership.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "broker/cluster/controller/leader_choice.h"
#include "broker/cluster/controller/shutdown_rules.h"
#include "broker/replication/protocol/recovery_rules.h"
#include "broker/replication/protocol/resignation.h"
#include "broker/replication/protocol/slow_replicas.h"

namespace braid::broker {
namespace {

BrokerIds brokers_except(BrokerIds ids, const BrokerIds& excluded) {
  std::erase_if(ids, [&](BrokerId id) { return has_broker(excluded, id); });
  return ids;
}

void insert_broker(BrokerIds& ids, BrokerId id) {
  if (!has_broker(ids, id)) ids.push_back(id);
}

std::int32_t effective_min_isr(ReplicationMode mode, std::int32_t configured, std::size_t replica_count) {
  return mode == ReplicationMode::kSync ? std::clamp(configured, 1, static_cast<std::int32_t>(replica_count)) : 1;
}

BrokerEpoch newest_broker_epoch(const PartitionState& state, const BrokerStatuses& brokers) {
  BrokerEpoch newest = state.broker_epoch;
  for (const BrokerId replica : state.replicas) newest = std::max(newest, brokers.status(replica).epoch);
  return newest;
}

/// The brokers as one partition sees them: one whose replica is offline is dead.
class ReplicaStatuses final : public BrokerStatuses {
 public:
  ReplicaStatuses(const BrokerStatuses& brokers, const BrokerIds& offline) : brokers_(brokers), offline_(offline) {}

  BrokerStatus status(BrokerId broker) const override {
    BrokerStatus seen = brokers_.status(broker);
    seen.alive = seen.alive && !has_broker(offline_, broker);
    return seen;
  }
  FeatureLevel feature_level() const override { return brokers_.feature_level(); }

 private:
  const BrokerStatuses& brokers_;
  const BrokerIds& offline_;
};

/// One change of a partition's state. It begins by reconciling, so that a request is judged by current facts.
class LeadershipEdit {
 public:
  LeadershipEdit(const PartitionState& before, const ReplicationPolicy& policy, const BrokerStatuses& brokers)
      : before_(before), policy_(policy), change_{before}, brokers_(brokers, state_.offline) {
    reconcile();
  }

  void reconcile() {
    account_for_restarts();
    if (state_.leader != kNoBroker && !brokers_.status(state_.leader).alive) depose_leader();
    remove_cancelled_replicas();
    if (electing()) continue_election();
    if (electing()) return;

    for (const BrokerId replica : state_.replicas) {
      const BrokerStatus status = brokers_.status(replica);
      if (replica != state_.leader && (!status.alive || status.disk_full)) leave_isr(replica);
    }
    if (reassignment_is_ready() && !changes_voters() && !has_broker(state_.removing, state_.leader))
      complete_reassignment();
    state_.min_isr = effective_min_isr(state_.mode, policy_.min_isr, state_.replicas.size() - state_.adding.size());
    for (const BrokerId replica : state_.replicas)
      if (leaves_isr_to_stop(state_, replica, brokers_)) leave_isr(replica);
    if (std::ssize(state_.isr) >= state_.min_isr) state_.eligible.clear();  // the high watermark may pass them now
    remove_cancelled_replicas();
    choose_phase();
  }

  void apply(const ReplicaProposal& proposal) {
    const BrokerId sender = proposal.sender.broker;
    if (proposal.leader_epoch != state_.leader_epoch || !has_broker(state_.replicas, sender)) return;
    if (proposal.sender.epoch != brokers_.status(sender).epoch) return;
    const bool is_current = !electing() && proposal.partition_epoch == before_.partition_epoch && state_ == before_;
    const bool from_current_leader = is_current && sender == state_.leader;
    switch (proposal.kind) {
      case ReplicaProposal::Kind::kChangeIsr:
        if (from_current_leader) change_isr(proposal.isr);
        break;
      case ReplicaProposal::Kind::kDrained:
        if (from_current_leader) finish_draining();
        if (from_current_leader && proposal.leaves_isr) drop_slow_replica(sender);
        break;
      case ReplicaProposal::Kind::kHandOver:
        if (sender == state_.leader) hand_over(proposal.successor);
        break;
      case ReplicaProposal::Kind::kRaiseEpoch:
        if (from_current_leader) state_.leader_epoch = std::max(state_.leader_epoch, proposal.vote.adopted_epoch + 1);
        break;
      case ReplicaProposal::Kind::kResign:
        if (from_current_leader) resign(proposal.unreachable);
        break;
      case ReplicaProposal::Kind::kVote:
        if (electing() && std::ranges::find(state_.votes, sender, &ReplicaVote::broker) == state_.votes.end())
          add_vote({sender, proposal.vote.adopted_epoch, proposal.vote.end_offset}, proposal.refusal.divergent_epoch);
        break;
      case ReplicaProposal::Kind::kRestarted:  // reconcile() has handled it
        break;
      case ReplicaProposal::Kind::kDamaged:
        release_for_repair(sender);
        break;
      case ReplicaProposal::Kind::kOutdated:
        if (is_current && !from_current_leader) release_for_reset(sender);
        break;
      case ReplicaProposal::Kind::kRefusal:
        if (!electing() && sender != state_.leader) refuse_leader(proposal.refusal);
        break;
      case ReplicaProposal::Kind::kRaisePurgeEnd:
        if (is_current && may_raise_purge_end(state_))
          state_.purge_end = std::max(state_.purge_end, proposal.purge_end);
        break;
    }
  }

  void hand_over(BrokerId successor) {
    if (state_.phase != PartitionPhase::kServing || successor == state_.leader) return;
    if (!has_broker(successors(), successor)) return;
    state_.phase = PartitionPhase::kHandingOver;
    state_.successor = successor;
  }

  void allow_unclean_election() { state_.unclean_requested = electing(); }

  void reassign(const BrokerIds& target) {
    const BrokerIds original = original_replicas(state_);
    state_.removing = brokers_except(state_.replicas, target);
    state_.replicas = target;
    std::ranges::copy(state_.removing, std::back_inserter(state_.replicas));
    state_.adding = brokers_except(state_.replicas, original);
    state_.broker_epoch = newest_broker_epoch(state_, brokers_);
  }

  void set_presence(BrokerId replica, ReplicaPresence presence) {
    if (!has_broker(state_.replicas, replica)) return;
    insert_broker(state_.offline, replica);
    BrokerStatus crashed = brokers_.status(replica);
    crashed.crash_epoch = state_.broker_epoch + 1;
    if (presence == ReplicaPresence::kReturnedDamaged) crashed.store_epoch = crashed.crash_epoch;
    account_for_restart(replica, crashed);
    leave_isr(replica);
    if (presence == ReplicaPresence::kOffline) return;
    std::erase(state_.offline, replica);
    raise_leader_epoch();  // the leader must forget what the replica has acknowledged
  }

  LeadershipDecision finish() {
    if (!brokers_.has_feature(FeatureLevel::kFaultRecovery)) state_.offline.clear();
    if (state_ == before_) return std::nullopt;
    state_.partition_epoch = before_.partition_epoch + 1;
    return std::move(change_);
  }

 private:
  bool electing() const { return state_.phase == PartitionPhase::kElecting; }
  void raise_leader_epoch() { state_.leader_epoch = std::max(state_.leader_epoch, before_.leader_epoch + 1); }

  // -- membership

  void join_isr(BrokerId replica) {
    insert_broker(state_.isr, replica);
    std::erase(state_.eligible, replica);
    std::erase(state_.recovering, replica);
    std::erase(state_.unverified, replica);
  }

  void leave_isr(BrokerId replica) {
    if (std::erase(state_.isr, replica) > 0) state_.eligible.push_back(replica);
  }

  void mark_recovering(BrokerId replica) {
    std::erase(state_.isr, replica);
    std::erase(state_.eligible, replica);
    std::erase(state_.unverified, replica);
    insert_broker(state_.recovering, replica);
  }

  void mark_unverified(BrokerId replica) {
    if (brokers_.has_feature(FeatureLevel::kFaultRecovery) && !has_broker(state_.recovering, replica))
      insert_broker(state_.unverified, replica);
  }

  void add_vote(const ReplicaVote& vote, std::int32_t divergent_epoch) {
    if (divergent_epoch >= 0)
      state_.refusal.divergent_epoch = std::min(state_.refusal.divergent_epoch, divergent_epoch);
    state_.votes.push_back(vote);
    if (is_divergent(state_, vote) || vote.end_offset < state_.purge_end) mark_recovering(vote.broker);
  }

  void discard_vote(BrokerId replica) {
    std::erase_if(state_.votes, [&](const ReplicaVote& vote) { return vote.broker == replica; });
  }

  void account_for_restart(BrokerId replica, const BrokerStatus& status) {
    if (replica == state_.leader) depose_leader();
    discard_vote(replica);
    if (may_have_lost_records(state_, status)) mark_recovering(replica);
    if (needs_verification(state_, status)) mark_unverified(replica);
    if (replica == state_.last_leader && status.store_epoch > state_.broker_epoch) state_.last_leader = kNoBroker;
    // It no longer knows the high watermark, which it would need as a read-only leader.
    if (state_.mode == ReplicationMode::kAsync) leave_isr(replica);
  }

  void account_for_restarts() {
    for (const BrokerId replica : state_.replicas) {
      const BrokerStatus status = brokers_.status(replica);
      if (status.epoch <= state_.broker_epoch) continue;
      std::erase(state_.offline, replica);  // the new process reports it again if need be
      account_for_restart(replica, status);
    }
    state_.broker_epoch = newest_broker_epoch(state_, brokers_);
  }

  void change_isr(const std::vector<ReplicaProposal::Member>& members) {
    for (const BrokerId replica : state_.replicas) {
      const auto member = std::ranges::find(members, replica, &ReplicaProposal::Member::broker);
      if (member == members.end()) {
        if (replica != state_.leader) leave_isr(replica);
      } else if (may_join_isr(brokers_.status(replica), member->epoch)) {
        join_isr(replica);
      }
    }
    ++state_.partition_epoch;  // even if nobody could join: this is how the leader learns the outcome
  }

  void drop_slow_replica(BrokerId replica) {
    if (replica != state_.leader && meets_isr_floor(state_, brokers_except(state_.isr, {replica}))) leave_isr(replica);
  }

  void release_for_repair(BrokerId replica) {
    if (!can_spare_replica(state_, replica)) return;
    if (replica == state_.leader) return hand_over(best_successor());
    mark_recovering(replica);
    raise_leader_epoch();  // the leader must forget what the replica has acknowledged
  }

  /// A replica that is recovering already asks because the leader may be about to add it to the ISR.
  void release_for_reset(BrokerId replica) {
    if (has_broker(state_.isr, replica) || has_broker(state_.recovering, replica))
      raise_leader_epoch();  // the leader must forget what the replica has acknowledged
    mark_recovering(replica);
  }

  // -- elections

  void depose_leader() {
    if (!electing()) state_.last_leader = state_.leader;
    state_.phase = PartitionPhase::kElecting;
    state_.leader = state_.successor = kNoBroker;
    raise_leader_epoch();
  }

  /// Only their votes can show which replicas have followed this leader.
  void refuse_leader(const LeaderRefusal& refusal) {
    depose_leader();
    mark_recovering(state_.last_leader);
    for (const BrokerId replica : state_.replicas) mark_unverified(replica);
    state_.refusal = refusal;
  }

  void install_leader(BrokerId leader) {
    join_isr(leader);
    state_.leader = leader;
    state_.phase = PartitionPhase::kServing;
    state_.successor = state_.last_leader = kNoBroker;
    state_.votes.clear();
    state_.unclean_requested = false;
    state_.refusal = {};
    raise_leader_epoch();
  }

  void resign(const BrokerIds& unreachable) {
    const BrokerId successor = resignation_successor(state_, unreachable, brokers_);
    if (successor == kNoBroker) return;
    if (state_.mode == ReplicationMode::kMajority) return depose_leader();
    install_leader(successor);
  }

  void continue_election() {
    std::erase_if(state_.votes, [&](const ReplicaVote& vote) { return !brokers_.status(vote.broker).alive; });
    const auto choice = choose_leader(state_, policy_.unclean_election || state_.unclean_requested, brokers_);
    if (choice) {
      if (choice->kind != ElectionKind::kClean) {
        state_.isr.clear();
        state_.eligible.clear();
        state_.purge_end = std::min(state_.purge_end, choice->end_offset);
      }
      install_leader(choice->leader);
      change_.election = choice->kind;
      change_.elected_end_offset = choice->end_offset;
    } else if (state_.mode == ReplicationMode::kAsync && state_.leader == kNoBroker) {
      state_.leader = first_live_replica(state_, state_.isr, brokers_);
      if (state_.leader != kNoBroker) raise_leader_epoch();
    }
  }

  // -- planned changes

  BrokerIds successors() const { return active_brokers_of(brokers_except(state_.isr, {state_.leader}), brokers_); }
  BrokerId best_successor() const { return first_live_replica(state_, successors(), brokers_); }

  void choose_phase() {
    if (state_.phase == PartitionPhase::kHandingOver && has_broker(successors(), state_.successor)) return;
    const bool ready = reassignment_is_ready();
    const bool leaves = brokers_.status(state_.leader).stopping || (ready && !changes_voters());
    state_.successor = leaves ? best_successor() : kNoBroker;
    if (state_.successor != kNoBroker) {
      state_.phase = PartitionPhase::kHandingOver;
    } else if (ready || state_.mode != policy_.mode || state_.fsync != policy_.fsync) {
      // To adopt the new epoch, each replica must fsync the whole log.
      if (state_.phase != PartitionPhase::kReconfiguring) raise_leader_epoch();
      state_.phase = PartitionPhase::kReconfiguring;
    } else {
      state_.phase = PartitionPhase::kServing;
    }
  }

  void finish_draining() {
    if (brokers_except(state_.isr, state_.unverified) != state_.isr) return;  // an earlier process acknowledged
    if (state_.phase == PartitionPhase::kHandingOver) return install_leader(state_.successor);
    if (state_.phase != PartitionPhase::kReconfiguring) return;
    if (reassignment_is_ready()) {
      const BrokerId leader = has_broker(state_.removing, state_.leader) ? best_successor() : state_.leader;
      complete_reassignment();
      return install_leader(leader);
    }
    PartitionState next = state_;
    next.mode = policy_.mode;
    next.fsync = policy_.fsync;
    next.min_isr = effective_min_isr(next.mode, policy_.min_isr, next.replicas.size() - next.adding.size());
    if (!has_enough_replicas(next)) return;
    state_ = std::move(next);
    install_leader(state_.leader);
  }

  // -- reassignment

  bool is_cancelled() const { return std::ranges::is_permutation(state_.adding, state_.removing); }
  bool changes_voters() const { return state_.mode == ReplicationMode::kMajority && !is_cancelled(); }

  bool reassignment_is_ready() const {
    if (state_.adding.empty() && state_.removing.empty()) return false;
    BrokerIds staying = brokers_except(brokers_except(state_.isr, state_.removing), state_.unverified);
    std::erase_if(staying, [&](BrokerId id) { return id != state_.leader && brokers_.status(id).stopping; });
    if (is_cancelled()) return !staying.empty();
    if (!brokers_except(brokers_except(state_.adding, state_.removing), staying).empty()) return false;
    const BrokerIds target = target_replicas(state_);
    // As in Kafka: a lower replication factor must not delete complete replicas in favour of lagging ones.
    if (state_.removing.size() > state_.adding.size() && staying.size() < target.size()) return false;
    if (changes_voters()) return has_enough_replicas(state_) && is_majority_of(target, staying);
    return std::ssize(staying) >= effective_min_isr(state_.mode, policy_.min_isr, target.size());
  }

  void complete_reassignment() {
    while (!state_.removing.empty()) unassign(state_.removing.back());
    state_.adding.clear();
  }

  void remove_cancelled_replicas() {
    for (const BrokerId replica : brokers_except(brokers_except(state_.adding, state_.isr), state_.eligible))
      if (has_broker(state_.removing, replica) && replica != state_.last_leader) unassign(replica);
  }

  void unassign(BrokerId replica) {
    for (BrokerIds* ids : {&state_.replicas, &state_.adding, &state_.removing, &state_.isr, &state_.eligible,
                           &state_.recovering, &state_.unverified, &state_.offline})
      std::erase(*ids, replica);
    discard_vote(replica);
    raise_leader_epoch();  // its log is deleted, so nothing it reported may count if it is assigned again
  }

  const PartitionState& before_;
  const ReplicationPolicy& policy_;
  LeadershipChange change_;
  PartitionState& state_ = change_.state;
  const ReplicaStatuses brokers_;
};

}  // namespace

PartitionState initial_partition_state(BrokerIds replicas, const ReplicationPolicy& policy,
                                       const BrokerStatuses& brokers) {
  PartitionState state{.replicas = std::move(replicas), .mode = policy.mode, .fsync = policy.fsync};
  state.isr = state.replicas;
  if (brokers.has_feature(FeatureLevel::kFaultRecovery)) state.purge_end = 0;
  state.min_isr = effective_min_isr(policy.mode, policy.min_isr, state.replicas.size());
  state.broker_epoch = newest_broker_epoch(state, brokers);
  state.leader = first_live_replica(state, state.replicas, brokers);
  if (state.leader == kNoBroker) state.leader = state.replicas.front();
  if (LeadershipDecision decision = reconcile_partition(state, policy, brokers)) return std::move(decision->state);
  return state;
}

LeadershipDecision reconcile_partition(const PartitionState& state, const ReplicationPolicy& policy,
                                       const BrokerStatuses& brokers) {
  return LeadershipEdit(state, policy, brokers).finish();
}

LeadershipDecision apply_proposal(const PartitionState& state, const ReplicaProposal& proposal,
                                  const ReplicationPolicy& policy, const BrokerStatuses& brokers) {
  LeadershipEdit edit(state, policy, brokers);
  edit.apply(proposal);
  edit.reconcile();
  return edit.finish();
}

LeadershipDecision request_hand_over(const PartitionState& state, BrokerId successor, const ReplicationPolicy& policy,
                                     const BrokerStatuses& brokers) {
  LeadershipEdit edit(state, policy, brokers);
  edit.hand_over(successor);
  return edit.finish();
}

LeadershipDecision restore_preferred_leader(const PartitionState& state, const ReplicationPolicy& policy,
                                            const BrokerStatuses& brokers) {
  const BrokerId preferred = state.replicas.front();
  if (state.leader == preferred || brokers.status(preferred).impaired) return std::nullopt;
  return request_hand_over(state, preferred, policy, brokers);
}

LeadershipDecision request_unclean_election(const PartitionState& state, const ReplicationPolicy& policy,
                                            const BrokerStatuses& brokers) {
  LeadershipEdit edit(state, policy, brokers);
  edit.allow_unclean_election();
  edit.reconcile();
  return edit.finish();
}

LeadershipDecision request_reassignment(const PartitionState& state, const BrokerIds& target,
                                        const ReplicationPolicy& policy, const BrokerStatuses& brokers) {
  LeadershipEdit edit(state, policy, brokers);
  edit.reassign(target);
  edit.reconcile();
  return edit.finish();
}

LeadershipDecision report_presence(const PartitionState& state, BrokerId replica, ReplicaPresence presence,
                                   const ReplicationPolicy& policy, const BrokerStatuses& brokers) {
  LeadershipEdit edit(state, policy, brokers);
  edit.set_presence(replica, presence);
  edit.reconcile();
  return edit.finish();
}

PartitionState restored_partition_state(PartitionState state, std::int32_t margin) {
  if (state.phase != PartitionPhase::kElecting) state.last_leader = state.leader;
  state.phase = PartitionPhase::kElecting;
  state.leader = state.successor = kNoBroker;
  state.leader_epoch += margin;
  state.partition_epoch += margin;
  state.recovering = state.replicas;
  state.isr.clear();
  state.eligible.clear();
  state.votes.clear();
  state.unclean_requested = false;
  state.unverified.clear();
  state.offline.clear();
  state.purge_end = -1;
  state.refusal = {};
  return state;
}

BrokerIds original_replicas(const PartitionState& state) { return brokers_except(state.replicas, state.adding); }

BrokerIds target_replicas(const PartitionState& state) { return brokers_except(state.replicas, state.removing); }

}  // namespace braid::broker

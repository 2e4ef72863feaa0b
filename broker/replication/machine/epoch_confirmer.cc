#include "broker/replication/machine/epoch_confirmer.h"

#include <algorithm>
#include <vector>

#include "broker/replication/machine/replica_table.h"
#include "broker/replication/machine/status_exchange.h"
#include "broker/replication/protocol/safety_rules.h"

namespace braid::broker {
namespace {

/// A successor knows its own epoch, and so does each replica that voted for it. In `majority`, some voter is in every
/// majority. Otherwise, any replica that holds all committed records can be elected without asking another one.
/// A change of the mode or the voters may have been committed unnoticed. It needs an ISR that is a quorum afterwards.
bool excludes_successor(const TrackedReplica& replica, std::int64_t round) {
  const PartitionState& state = replica.state;
  BrokerIds confirming{state.leader};
  for (const FollowerProgress& follower : replica.term.followers)
    if (follower.confirmed_round >= round) confirming.push_back(follower.broker);
  if (state.mode == ReplicationMode::kMajority) {
    BrokerIds voters = state.replicas;
    std::erase_if(voters, [&](BrokerId id) { return has_broker(state.adding, id); });
    if (!is_majority_of(voters, confirming)) return false;
    if (state.phase != PartitionPhase::kReconfiguring) return true;
  }
  return std::ranges::all_of(state.replicas, [&](BrokerId id) {
    return has_broker(confirming, id) ||
           !(counts_as_in_sync(state, replica.proposal.isr, id) || has_broker(state.eligible, id));
  });
}

}  // namespace

EpochConfirmer::Ticket EpochConfirmer::request(const ReplicaKey& key) {
  TrackedReplica* const replica = context_.table.find(key);
  if (replica == nullptr) return {key};
  if (!context_.brokers.has_feature(FeatureLevel::kManyTopics)) return {key, replica->state.leader_epoch};
  context_.table.changed(*replica);
  replica->term.requested_round = ++last_round_;
  return {key, replica->state.leader_epoch, last_round_};
}

EpochConfirmer::Outcome EpochConfirmer::outcome(const Ticket& ticket) const {
  const TrackedReplica* const replica = context_.table.find(ticket.key);
  if (replica == nullptr || !replica->duty.leads || replica->state.leader_epoch != ticket.leader_epoch)
    return Outcome::kNotLeader;
  if (replica->term.confirmed_round >= ticket.round) return Outcome::kConfirmed;
  return replica->duty.enough_replicas ? Outcome::kPending : Outcome::kTooFewReplicas;
}

// A question that was lost or ignored is repeated, because the follower's progress begins anew with its next session.
void EpochConfirmer::step(TrackedReplica& replica) const {
  TrackedReplica::Term& term = replica.term;
  if (term.confirmed_round == term.requested_round) return;
  if (excludes_successor(replica, term.requested_round)) {
    term.confirmed_round = term.requested_round;
    return;
  }
  for (FollowerProgress& follower : term.followers) {
    if (follower.confirmed_round > term.confirmed_round && excludes_successor(replica, follower.confirmed_round))
      term.confirmed_round = follower.confirmed_round;
    const bool is_due =
        follower.asked_round <= follower.confirmed_round && follower.confirmed_round < term.requested_round;
    if (!is_due || !context_.peers.contains(follower.broker)) continue;
    follower.asked_round = term.requested_round;
    context_.host.send(follower.broker, StreamConfirm{replica.session(0), term.requested_round});
  }
}

bool EpochConfirmer::receive(BrokerId peer, const StreamConfirm& request) const {
  const TrackedReplica* const replica = context_.table.find(request.session.key);
  if (replica == nullptr) return true;  // a later epoch may have removed it
  if (replica->state.leader_epoch > request.session.leader_epoch) {
    statuses_.send_new_epoch(peer, *replica);
  } else {
    context_.host.send(peer, StreamConfirmed{request.session, request.round});
  }
  return true;
}

bool EpochConfirmer::receive(BrokerId peer, const StreamConfirmed& response) const {
  TrackedReplica* const replica = context_.table.find(response.session.key);
  if (replica == nullptr || replica->state.leader_epoch != response.session.leader_epoch) return true;
  FollowerProgress* const follower = replica->find_follower(peer);
  if (follower == nullptr || response.round > replica->term.requested_round) return true;
  follower->confirmed_round = std::max(follower->confirmed_round, response.round);
  context_.table.changed(*replica);
  return true;
}

}  // namespace braid::broker

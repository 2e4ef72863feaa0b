#include "broker/cluster/controller/leader_choice.h"

#include <algorithm>

#include "broker/replication/protocol/safety_rules.h"

namespace braid::broker {
namespace {

bool has_voted(const PartitionState& state, BrokerId broker) {
  return std::ranges::find(state.votes, broker, &ReplicaVote::broker) != state.votes.end();
}

bool all_live_voted(const PartitionState& state, const BrokerIds& replicas, const BrokerStatuses& brokers) {
  return std::ranges::all_of(replicas, [&](BrokerId id) { return has_voted(state, id) || !brokers.status(id).alive; });
}

LeaderChoice most_up_to_date(const PartitionState& state, ElectionKind kind, const BrokerStatuses& brokers) {
  const ReplicaVote best = std::ranges::min(state.votes, is_ahead_of);
  BrokerIds tied;
  for (const ReplicaVote& vote : state.votes)
    if (!is_ahead_of(best, vote)) tied.push_back(vote.broker);
  return {first_live_replica(state, tied, brokers), kind, best.end_offset};
}

BrokerId choose_without_votes(const PartitionState& state, const BrokerStatuses& brokers) {
  // A leader that restarted at once is the only replica that is sure to have the records written with acks=1.
  if (has_broker(state.isr, state.last_leader) && brokers.status(state.last_leader).alive) return state.last_leader;
  const BrokerId in_sync = first_live_replica(state, state.isr, brokers);
  return in_sync != kNoBroker ? in_sync : first_live_replica(state, state.eligible, brokers);
}

/// Whether one of the voters is known to have every record that the mode promises to keep.
bool votes_suffice(const PartitionState& state, const BrokerStatuses& brokers) {
  const auto voted = [&](BrokerId id) { return has_voted(state, id); };
  switch (state.mode) {
    case ReplicationMode::kSync:
      return false;
    case ReplicationMode::kAsync:
      return last_leader_voted(state) && all_live_voted(state, state.isr, brokers) &&
             (std::ranges::any_of(state.isr, voted) || std::ranges::any_of(state.eligible, voted));
    case ReplicationMode::kMajority:
      break;
  }
  BrokerIds intact;
  for (const ReplicaVote& vote : state.votes)
    if (!has_broker(state.recovering, vote.broker)) intact.push_back(vote.broker);
  return is_majority_of(original_replicas(state), intact);
}

}  // namespace

std::optional<LeaderChoice> choose_leader(const PartitionState& state, bool unclean_allowed,
                                          const BrokerStatuses& brokers) {
  if (state.mode == ReplicationMode::kSync) {
    if (const BrokerId leader = choose_without_votes(state, brokers); leader != kNoBroker) return LeaderChoice{leader};
  }
  if (state.votes.empty()) return std::nullopt;
  if (votes_suffice(state, brokers)) return most_up_to_date(state, ElectionKind::kClean, brokers);

  const bool async_log_lost =
      state.mode == ReplicationMode::kAsync && state.last_leader == kNoBroker && state.replicas.size() > 1;
  if (state.votes.size() == state.replicas.size() && !async_log_lost)
    return most_up_to_date(state, ElectionKind::kLastResort, brokers);
  if (unclean_allowed && all_live_voted(state, state.replicas, brokers))
    return most_up_to_date(state, ElectionKind::kUnclean, brokers);
  return std::nullopt;
}

BrokerId first_live_replica(const PartitionState& state, const BrokerIds& candidates, const BrokerStatuses& brokers) {
  BrokerId stopping = kNoBroker;
  for (const BrokerId replica : state.replicas) {
    const BrokerStatus status = brokers.status(replica);
    if (!status.alive || !has_broker(candidates, replica)) continue;
    if (!status.stopping) return replica;
    if (stopping == kNoBroker) stopping = replica;
  }
  return stopping;
}

}  // namespace braid::broker

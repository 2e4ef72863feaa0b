#include "broker/cluster/controller/leader_choice.h"

#include <algorithm>
#include <vector>

#include "broker/replication/protocol/recovery_rules.h"

namespace braid::broker {
namespace {

bool has_voted(const PartitionState& state, BrokerId broker) {
  return std::ranges::find(state.votes, broker, &ReplicaVote::broker) != state.votes.end();
}

bool all_live_voted(const PartitionState& state, const BrokerIds& replicas, const BrokerStatuses& brokers) {
  return std::ranges::all_of(replicas, [&](BrokerId id) { return has_voted(state, id) || !brokers.status(id).alive; });
}

BrokerIds select_brokers(BrokerIds ids, const auto& is_selected) {
  std::erase_if(ids, [&](BrokerId id) { return !is_selected(id); });
  return ids;
}

bool is_candidate(const PartitionState& state, BrokerId broker) {
  return has_broker(state.isr, broker) || has_broker(state.eligible, broker);
}

/// A leader that restarted at once is the only replica that is sure to have the records written with acks=1.
bool prefers_last_leader(const PartitionState& state, const BrokerStatuses& brokers) {
  return state.mode == ReplicationMode::kSync && has_broker(state.isr, state.last_leader) &&
         brokers.status(state.last_leader).alive;
}

BrokerId best_of_equal_logs(const PartitionState& state, const BrokerIds& tied, const BrokerStatuses& brokers) {
  if (prefers_last_leader(state, brokers) && has_broker(tied, state.last_leader)) return state.last_leader;
  const BrokerIds intact = select_brokers(tied, [&](BrokerId id) {
    return state.mode == ReplicationMode::kSync ? is_candidate(state, id) : !has_broker(state.recovering, id);
  });
  return first_live_replica(state, intact.empty() ? tied : intact, brokers);
}

/// Whether a replica may have been reset, and still wait for its producer state. A new one may have kept such a log
/// from an earlier assignment, but it is needed to expose a disk snapshot.
bool may_lack_producers(const PartitionState& state, BrokerId broker) {
  if (broker == state.last_leader) return false;
  const bool is_new = has_broker(state.adding, broker) && !is_candidate(state, broker);
  return has_broker(state.recovering, broker) || (is_new && state.unverified.empty());
}

LeaderChoice most_up_to_date(const PartitionState& state, ElectionKind kind, const BrokerStatuses& brokers) {
  // What a refused leader has acknowledged is lost.
  if (kind == ElectionKind::kClean && state.refusal.divergent_epoch >= 0) kind = ElectionKind::kLastResort;
  std::vector<ReplicaVote> votes = state.votes;
  std::erase_if(votes, [&](const ReplicaVote& vote) {
    return kind == ElectionKind::kClean ? may_lack_producers(state, vote.broker) : is_divergent(state, vote);
  });
  if (votes.empty()) votes = state.votes;
  const ReplicaVote best = std::ranges::min(votes, is_ahead_of);
  BrokerIds tied;
  for (const ReplicaVote& vote : votes)
    if (!is_ahead_of(best, vote)) tied.push_back(vote.broker);
  return {best_of_equal_logs(state, tied, brokers), kind, best.end_offset};
}

BrokerId choose_without_votes(const PartitionState& state, const BrokerStatuses& brokers) {
  const auto verified = [&](BrokerId id) { return is_verified(state, id); };
  if (prefers_last_leader(state, brokers)) return verified(state.last_leader) ? state.last_leader : kNoBroker;
  const BrokerId in_sync = first_live_replica(state, select_brokers(state.isr, verified), brokers);
  return in_sync != kNoBroker ? in_sync : first_live_replica(state, select_brokers(state.eligible, verified), brokers);
}

/// Whether one of these voters must have every record that the mode promises to keep, if their disks are intact.
bool is_quorum(const PartitionState& state, const BrokerIds& voters, const BrokerStatuses& brokers) {
  const bool has_candidate = std::ranges::any_of(voters, [&](BrokerId id) { return is_candidate(state, id); });
  switch (state.mode) {
    case ReplicationMode::kSync:
      return has_candidate && (!prefers_last_leader(state, brokers) || has_voted(state, state.last_leader));
    case ReplicationMode::kAsync:
      return has_candidate && last_leader_voted(state) && all_live_voted(state, state.isr, brokers);
    case ReplicationMode::kMajority:
      break;
  }
  return is_majority_of(original_replicas(state), voters);
}

/// A quorum that relies on an unverified replica also waits for the other live ones, which may have more.
bool votes_suffice(const PartitionState& state, const BrokerStatuses& brokers) {
  const BrokerIds intact =
      select_brokers(state.replicas, [&](BrokerId id) { return !has_broker(state.recovering, id); });
  const BrokerIds voters = select_brokers(intact, [&](BrokerId id) { return has_voted(state, id); });
  if (is_quorum(state, select_brokers(voters, [&](BrokerId id) { return is_verified(state, id); }), brokers))
    return true;
  return is_quorum(state, voters, brokers) && all_live_voted(state, intact, brokers);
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

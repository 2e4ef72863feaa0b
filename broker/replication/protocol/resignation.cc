#include "broker/replication/protocol/resignation.h"

#include <algorithm>
#include <cstddef>

#include "broker/replication/protocol/recovery_rules.h"

namespace braid::broker {

BrokerId resignation_successor(const PartitionState& state, const BrokerIds& unreachable,
                               const BrokerStatuses& brokers) {
  if (state.mode == ReplicationMode::kAsync || state.phase == PartitionPhase::kElecting) return kNoBroker;
  const bool by_votes = state.mode == ReplicationMode::kMajority;
  std::ptrdiff_t with_leader = 0;
  BrokerIds others;
  for (const BrokerId replica : state.replicas) {
    if (by_votes && has_broker(state.adding, replica)) continue;
    const BrokerStatus status = brokers.status(replica);
    if (replica != state.leader && (!status.alive || status.stopping)) continue;
    if (!has_broker(unreachable, replica)) {
      ++with_leader;
    } else if (!status.isolated && (!by_votes || is_verified(state, replica))) {
      others.push_back(replica);
    }
  }
  const std::ptrdiff_t majority = (std::ssize(state.replicas) - std::ssize(state.adding)) / 2 + 1;
  const std::ptrdiff_t quorum = std::max<std::ptrdiff_t>(2, by_votes ? majority : state.min_isr);
  if (with_leader >= quorum || std::ssize(others) < quorum) return kNoBroker;
  if (by_votes) return others.front();
  for (const BrokerIds* const complete : {&state.isr, &state.eligible})
    for (const BrokerId replica : others)
      if (has_broker(*complete, replica) && is_verified(state, replica)) return replica;
  return kNoBroker;
}

}  // namespace braid::broker

#include "broker/cluster/controller/shutdown_rules.h"

#include <algorithm>
#include <utility>

#include "broker/replication/protocol/safety_rules.h"

namespace braid::broker {
namespace {

/// Whether the partition would accept writes with acks=all if its ISR were `members` without `absent`.
bool has_enough_without(PartitionState state, BrokerIds members, BrokerId absent) {
  std::erase(members, absent);
  state.isr = std::move(members);
  return has_enough_replicas(state);
}

BrokerIds replicas_outside(const PartitionState& state, const BrokerIds& excluded) {
  BrokerIds replicas = state.replicas;
  std::erase_if(replicas, [&](BrokerId id) { return has_broker(excluded, id); });
  return replicas;
}

}  // namespace

BrokerIds active_brokers_of(BrokerIds candidates, const BrokerStatuses& brokers) {
  std::erase_if(candidates, [&](BrokerId id) { return !brokers.status(id).alive || brokers.status(id).stopping; });
  return candidates;
}

bool leaves_isr_to_stop(const PartitionState& state, BrokerId replica, const BrokerStatuses& brokers) {
  if (replica == state.leader || !brokers.status(replica).stopping) return false;
  // A replica whose addition was cancelled is removed unless it is in the ISR already.
  BrokerIds cancelled = state.adding;
  std::erase_if(cancelled, [&](BrokerId id) { return !has_broker(state.removing, id); });
  return has_enough_without(state, state.isr, replica) ||
         !has_enough_without(state, active_brokers_of(replicas_outside(state, cancelled), brokers), replica);
}

bool delays_shutdown(const PartitionState& state, BrokerId broker, const BrokerStatuses& brokers) {
  if (state.phase == PartitionPhase::kElecting || !has_broker(state.isr, broker)) return false;
  return std::ranges::any_of(state.isr, [&](BrokerId other) {
    const BrokerStatus status = brokers.status(other);
    return other != broker && status.alive && !status.stopping;
  });
}

bool can_go_on_without(const PartitionState& state, BrokerId broker, const BrokerStatuses& brokers) {
  if (state.mode == ReplicationMode::kAsync && state.leader == broker) return false;  // writes wait for its return
  return has_enough_without(state, active_brokers_of(replicas_outside(state, state.adding), brokers), broker);
}

bool restart_stops_writes(const PartitionState& state, BrokerId broker, const BrokerStatuses& brokers) {
  if (!has_broker(state.isr, broker)) return false;
  BrokerIds staying = active_brokers_of(state.isr, brokers);
  return staying.size() < state.replicas.size() && !has_enough_without(state, std::move(staying), broker) &&
         has_enough_without(state, replicas_outside(state, state.adding), broker);
}

}  // namespace braid::broker

#pragma once

#include "broker/cluster/model/partition_state.h"

/// What a partition needs from a broker that stops. These are pure functions.
namespace braid::broker {

/// The candidates that are alive and not stopping.
BrokerIds active_brokers_of(BrokerIds candidates, const BrokerStatuses& brokers);

/// Whether `replica` is a stopping follower that should be out of the ISR. It stays in while writes depend on it and
/// another replica can still join in its place. The broker's own timeout bounds that wait.
bool leaves_isr_to_stop(const PartitionState& state, BrokerId replica, const BrokerStatuses& brokers);

/// Whether a stopping broker should keep running because it has yet to hand over this partition or leave its ISR.
bool delays_shutdown(const PartitionState& state, BrokerId broker, const BrokerStatuses& brokers);

/// Whether the partition would refuse writes with acks=all without this broker, although it has enough other replicas.
/// With too few of those, waiting would not make a restart safer.
bool restart_stops_writes(const PartitionState& state, BrokerId broker, const BrokerStatuses& brokers);

/// Whether the other live replicas could accept writes with acks=all if the broker crashed, once they are in sync.
bool can_go_on_without(const PartitionState& state, BrokerId broker, const BrokerStatuses& brokers);

}  // namespace braid::broker

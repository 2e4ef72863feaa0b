#pragma once

#include "broker/cluster/model/partition_state.h"

namespace braid::broker {

/// The replica that should replace a leader that cannot reach the `unreachable` brokers. There is one only if the
/// leader lacks a quorum without them, and they form one without it. A quorum has at least two replicas here, because
/// of two brokers that lose each other, neither is more likely to be at fault. In `majority`, votes choose the leader.
BrokerId resignation_successor(const PartitionState& state, const BrokerIds& unreachable,
                               const BrokerStatuses& brokers);

}  // namespace braid::broker

#pragma once

#include "broker/cluster/testing/simulated_cluster.h"

/// Checks of a cluster without faults. They report violations to the journal.
namespace braid::broker {

/// While the clients run: no leader or ISR changes, and retention keeps up on every partition's preferred leader.
void audit_calm(SimulatedCluster& cluster);
/// After the clients were killed: their transactions end, and the logs and offsets are what they were promised.
void audit_contents(SimulatedCluster& cluster);

}  // namespace braid::broker

#pragma once

#include <string_view>

#include "broker/replication/testing/simulated_cluster.h"

namespace braid::broker {

/// Gives one broker of a healthy cluster a full disk, a hung disk or no connection to its peers, until every partition
/// that can do without it has committed new records. Or it separates all brokers, and then no leader may change.
/// Returns what went wrong, or an empty string. The fault has ended by then.
std::string_view survive_lasting_fault(SimulatedCluster& cluster);

}  // namespace braid::broker

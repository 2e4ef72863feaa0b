#pragma once

#include <string>
#include <vector>

#include "tools/rebalance/plan/cluster_state.h"

namespace braid::rebalance {

struct Health {
  std::vector<PartitionId> offline = {};
  std::vector<PartitionId> under_replicated = {};  // without the offline ones
  std::vector<std::string> problems = {};          // none if the cluster is healthy
  std::vector<std::string> unknown = {};           // what the cluster has refused to tell
};

/// Moves and cordons are no problems.
Health assess_health(const ClusterState& state);

/// What the cluster would be left without if a broker never returned. Empty if it has no replicas.
std::vector<std::string> losses_without(const ClusterState& state, BrokerId broker);

}  // namespace braid::rebalance

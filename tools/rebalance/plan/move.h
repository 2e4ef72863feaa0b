#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "tools/rebalance/plan/cluster_state.h"

namespace braid::rebalance {

struct DirectoryMove {
  BrokerId broker = kNoBroker;
  std::string from = {};  // empty for a replica that is new on the broker
  std::string to = {};
};

/// All that changes for one partition. It ends with the election of `to.front()`, which may be its only effect.
struct Move {
  PartitionId partition = {};
  protocol::Uuid topic_id = {};
  BrokerIds from = {};
  BrokerIds to = {};
  std::vector<DirectoryMove> directories = {};
  std::int64_t partition_bytes = 0;
  bool running = false;  // the partition was already moving when this was planned

  /// The broker of each replica that is copied, from another broker or from another directory.
  BrokerIds receivers() const;
  std::int64_t copied_bytes() const { return partition_bytes * std::ssize(receivers()); }
};

/// The moves that are running in the cluster.
std::vector<Move> running_moves(const ClusterState& state);

}  // namespace braid::rebalance

#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>

#include "broker/client/cluster.h"
#include "tools/rebalance/execution/execution.h"

/// Each function makes one attempt. All of these requests are safe to repeat.
namespace braid::rebalance {

/// Sends the actions, and reports their outcomes to the execution.
void perform(client::Cluster& cluster, const Actions& actions, Execution& execution, const client::Deadline& deadline);

Outcome<> change_config(client::Cluster& cluster, const ConfigChange& change, const client::Deadline& deadline);

enum class ElectionType : std::int8_t { kPreferred = 0, kUnclean = 1 };
using PartitionFailures = std::map<PartitionId, Failure>;
/// Returns the partitions that were not elected, including those that need no election.
Outcome<PartitionFailures> elect_leaders(client::Cluster& cluster, ElectionType type,
                                         std::span<const PartitionId> partitions, const client::Deadline& deadline);

Outcome<> unregister_broker(client::Cluster& cluster, BrokerId id, const client::Deadline& deadline);

struct FeatureUpdate {
  enum class Type : std::int8_t { kUpgrade = 1, kSafeDowngrade = 2, kUnsafeDowngrade = 3 };

  std::string name = {};
  std::int16_t level = 0;
  Type type = Type::kUpgrade;
};
Outcome<> update_features(client::Cluster& cluster, std::span<const FeatureUpdate> updates, bool validate_only,
                          const client::Deadline& deadline);

}  // namespace braid::rebalance

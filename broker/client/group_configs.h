#pragma once

#include <functional>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "broker/client/connection.h"

namespace braid::client {

/// The keys that are set on a group.
using GroupConfigs = std::map<std::string, std::string, std::less<>>;

/// Whether groups can have a configuration on this broker, as they can from Kafka 4.0 on.
bool has_group_configs(const Connection& broker);

/// The groups that have a configuration, whether they exist or not. It needs Kafka 4.1, and DescribeConfigs on the
/// cluster.
Outcome<std::vector<std::string>> list_configured_groups_on(Connection& broker, const Deadline& deadline);

/// The configuration of each group, in order, in one round trip.
std::vector<Outcome<GroupConfigs>> describe_group_configs_on(Connection& broker, std::span<const std::string> ids,
                                                             const Deadline& deadline);

}  // namespace braid::client

#pragma once

#include <functional>
#include <set>
#include <string>

#include "broker/client/cluster.h"

// A listing silently leaves out what the user may not describe. These functions find out whether it has.
namespace braid::client {

/// Fails if the cluster has a topic that the user may not describe. `is_listed` tells the topics of a full Metadata
/// response, and `suspects` are names from any other source. The answer is exact with DescribeConfigs on the cluster,
/// from Kafka 4.1 on. Otherwise it fails unless the user may also describe a name that no ACL mentions.
Outcome<> require_no_hidden_topics(Connection& broker, const std::function<bool(const std::string&)>& is_listed,
                                   std::set<std::string> suspects, const Deadline& deadline);

/// Whether the user may not describe a group that no ACL mentions.
Outcome<bool> hides_groups(Connection& broker, const Deadline& deadline);

}  // namespace braid::client

#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/consumer/consumer_member.h"
#include "broker/coordinator/membership/group_environment.h"
#include "protocol/base/bytes.h"
#include "protocol/base/result.h"

/// The subscriptions and assignments that classic consumers embed in JoinGroup and SyncGroup. They name topics, where
/// consumer groups use ids; partitions of topics that do not exist are left out.
namespace braid::broker {

inline constexpr std::string_view kConsumerProtocolType = "consumer";

struct EmbeddedSubscription {
  SubscribedTopics topics;
  std::optional<std::string> rack_id;
  std::vector<ConsumedPartition> owned;
};

struct EmbeddedAssignment {
  std::vector<ConsumedPartition> partitions;
  bool has_user_data = false;
};

protocol::Result<EmbeddedSubscription> decode_subscription(protocol::ByteView bytes,
                                                           const GroupEnvironment& environment);
/// No bytes are an empty assignment.
protocol::Result<EmbeddedAssignment> decode_assignment(protocol::ByteView bytes, const GroupEnvironment& environment);
/// Uses the version of the member's subscription.
protocol::Bytes encode_assignment(const PartitionsByTopic& partitions, const ClassicProfile& member,
                                  const GroupEnvironment& environment);

}  // namespace braid::broker

#include "broker/coordinator/groups/embedded_protocol.h"

#include <algorithm>
#include <cstdint>
#include <span>

#include "broker/coordinator/consumer/limits.h"
#include "broker/coordinator/runtime/coordinator_record.h"
#include "protocol/base/arena.h"
#include "protocol/base/errc.h"
#include "protocol/messages/data_consumer_protocol_assignment.h"
#include "protocol/messages/data_consumer_protocol_subscription.h"
#include "protocol/messages/decoded.h"
#include "protocol/messages/encoded.h"

namespace braid::broker {
namespace {

/// Later versions only add fields at the end.
std::int16_t read_embedded_version(protocol::Reader& in) {
  constexpr std::int16_t kVersionMax = 3;
  return std::clamp<std::int16_t>(in.i16(), 0, kVersionMax);
}

template <class Topic>
protocol::Result<std::vector<ConsumedPartition>> with_topic_ids(std::span<const Topic> topics,
                                                                const GroupEnvironment& environment) {
  std::vector<ConsumedPartition> partitions;
  for (const Topic& each : topics) {
    if (partitions.size() + each.partitions.size() > kOwnedPartitionsMax)
      return make_error_code(protocol::Errc::too_large);
    if (const auto topic = environment.find_topic(each.topic))
      for (const std::int32_t index : each.partitions) partitions.push_back({topic->id, index});
  }
  return partitions;
}

}  // namespace

protocol::Result<EmbeddedSubscription> decode_subscription(protocol::ByteView bytes,
                                                           const GroupEnvironment& environment) {
  protocol::Reader in(bytes);
  protocol::Arena arena;
  protocol::ConsumerProtocolSubscriptionData data;
  TRY_DO(protocol::decode(in, read_embedded_version(in), arena, data));
  if (data.topics.size() > kSubscribedTopicsMax) return make_error_code(protocol::Errc::too_large);
  EmbeddedSubscription subscription;
  subscription.topics = SubscribedTopics(data.topics.begin(), data.topics.end());
  if (!data.rack_id.value_or("").empty()) subscription.rack_id = data.rack_id;
  TRY(subscription.owned, with_topic_ids(data.owned_partitions, environment));
  return subscription;
}

protocol::Result<EmbeddedAssignment> decode_assignment(protocol::ByteView bytes, const GroupEnvironment& environment) {
  EmbeddedAssignment assignment;
  if (bytes.empty()) return assignment;
  protocol::Reader in(bytes);
  protocol::Arena arena;
  protocol::ConsumerProtocolAssignmentData data;
  TRY_DO(protocol::decode(in, read_embedded_version(in), arena, data));
  TRY(assignment.partitions, with_topic_ids(data.assigned_partitions, environment));
  assignment.has_user_data = data.user_data && !data.user_data->empty();
  return assignment;
}

protocol::Bytes encode_assignment(const PartitionsByTopic& partitions, const ClassicProfile& member,
                                  const GroupEnvironment& environment) {
  std::vector<protocol::ConsumerProtocolAssignmentData::TopicPartition> topics;
  for (const auto& [id, indexes] : partitions)
    if (const auto topic = environment.find_topic(id)) topics.push_back({topic->name, indexes});
  protocol::Reader subscription(member.protocols.front().second);
  const std::int16_t version = read_embedded_version(subscription);
  return encode_prefixed(version, protocol::ConsumerProtocolAssignmentData{topics}, version);
}

}  // namespace braid::broker

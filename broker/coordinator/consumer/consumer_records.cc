#include "broker/coordinator/consumer/consumer_records.h"

#include <cstddef>
#include <span>
#include <vector>

#include "protocol/base/arena.h"
#include "protocol/base/errc.h"
#include "protocol/messages/cg_03_consumer_group_metadata.h"
#include "protocol/messages/cg_05_consumer_group_member_metadata.h"
#include "protocol/messages/cg_06_consumer_group_target_assignment_metadata.h"
#include "protocol/messages/cg_07_consumer_group_target_assignment_member.h"
#include "protocol/messages/cg_08_consumer_group_current_member_assignment.h"
#include "protocol/messages/cg_16_consumer_group_regular_expression.h"
#include "protocol/messages/decoded.h"
#include "protocol/messages/encoded.h"

namespace braid::broker {
namespace {

using protocol::ByteView;
using protocol::Result;
using GroupEpochValue = protocol::ConsumerGroupMetadataValue;
using ProfileValue = protocol::ConsumerGroupMemberMetadataValue;
using TargetEpochValue = protocol::ConsumerGroupTargetAssignmentMetadataValue;
using TargetValue = protocol::ConsumerGroupTargetAssignmentMemberValue;
using CurrentValue = protocol::ConsumerGroupCurrentMemberAssignmentValue;
using PatternValue = protocol::ConsumerGroupRegularExpressionValue;

// Every key has one of these two layouts.
using GroupOnlyKey = protocol::ConsumerGroupMetadataKey;
using NamedKey = protocol::ConsumerGroupMemberMetadataKey;

constexpr std::int16_t kRecordVersion = 0;

/// Nothing for a number that is not one of the types.
std::optional<bool> has_name(ConsumerRecordType type) {
  switch (type) {
    case ConsumerRecordType::kGroupEpoch:
    case ConsumerRecordType::kTargetEpoch:
      return false;
    case ConsumerRecordType::kProfile:
    case ConsumerRecordType::kTarget:
    case ConsumerRecordType::kCurrent:
    case ConsumerRecordType::kPattern:
      return true;
  }
  return std::nullopt;
}

protocol::Bytes encode_key(const ConsumerRecordKey& key) {
  const auto type = static_cast<std::int16_t>(key.type);
  return has_name(key.type) == true ? encode_prefixed(type, NamedKey{key.group, key.name}, kRecordVersion)
                                    : encode_prefixed(type, GroupOnlyKey{key.group}, kRecordVersion);
}

template <class Value>
CoordinatorRecord make_record(const ConsumerRecordKey& key, const Value& value) {
  return {encode_key(key), encode_prefixed(kRecordVersion, value, kRecordVersion)};
}

/// Owns the arrays that one list of a CurrentValue points at.
struct EncodedEpochs {
  explicit EncodedEpochs(const AssignmentEpochs& assignment) : partitions(group_by_topic(assignment)) {
    for (const auto& [partition, epoch] : assignment) epochs[partition.topic].push_back(epoch);
    for (const auto& [topic, indexes] : partitions)
      topics.push_back({topic, indexes, std::span<const std::int32_t>(epochs[topic])});
  }

  PartitionsByTopic partitions;
  PartitionsByTopic epochs;
  std::vector<CurrentValue::TopicPartitions> topics;
};

AssignmentEpochs decode_epochs(std::span<const CurrentValue::TopicPartitions> topics, std::int32_t member_epoch) {
  AssignmentEpochs assignment;
  for (const auto& topic : topics) {
    const auto epochs = topic.assignment_epochs.value_or(std::span<const std::int32_t>());
    for (std::size_t i = 0; i < topic.partitions.size(); ++i)
      assignment[{topic.topic_id, topic.partitions[i]}] = i < epochs.size() ? epochs[i] : member_epoch;
  }
  return assignment;
}

ConsumerMember& stored_member(StoredConsumerGroup& group, std::string_view id) {
  ConsumerMember& member = group.members[std::string(id)];
  member.id = id;
  return member;
}

void store_value(const GroupEpochValue& value, std::string_view /*name*/, StoredConsumerGroup& group) {
  group.epoch = value.epoch;
  group.metadata_hash = value.metadata_hash;
}

void store_value(const TargetEpochValue& value, std::string_view /*name*/, StoredConsumerGroup& group) {
  group.target_epoch = value.assignment_epoch;
  group.target_timestamp = value.assignment_timestamp;
}

void store_value(const ProfileValue& value, std::string_view name, StoredConsumerGroup& group) {
  ConsumerProfile& profile = stored_member(group, name).profile;
  profile.instance_id = value.instance_id;
  profile.rack_id = value.rack_id;
  profile.client_id = value.client_id;
  profile.client_host = value.client_host;
  profile.topics = SubscribedTopics(value.subscribed_topic_names.begin(), value.subscribed_topic_names.end());
  profile.pattern = value.subscribed_topic_regex.value_or("");
  profile.rebalance_timeout = std::chrono::milliseconds(value.rebalance_timeout_ms);
  profile.assignor = value.server_assignor;
  if (!value.classic_member_metadata || value.classic_member_metadata->supported_protocols.empty()) return;
  ClassicProfile& classic = profile.classic.emplace();
  classic.session_timeout = std::chrono::milliseconds(value.classic_member_metadata->session_timeout_ms);
  for (const auto& each : value.classic_member_metadata->supported_protocols)
    classic.protocols.emplace_back(each.name, protocol::Bytes(each.metadata.begin(), each.metadata.end()));
}

void store_value(const TargetValue& value, std::string_view name, StoredConsumerGroup& group) {
  ConsumedPartitions& target = stored_member(group, name).target;
  for (const auto& topic : value.topic_partitions)
    for (const std::int32_t index : topic.partitions) target.insert({topic.topic_id, index});
}

void store_value(const CurrentValue& value, std::string_view name, StoredConsumerGroup& group) {
  stored_member(group, name).current = {value.member_epoch, value.previous_member_epoch,
                                        static_cast<ReconciliationState>(value.state),
                                        decode_epochs(value.assigned_partitions, value.member_epoch),
                                        decode_epochs(value.partitions_pending_revocation, value.member_epoch)};
}

void store_value(const PatternValue& value, std::string_view name, StoredConsumerGroup& group) {
  group.patterns[std::string(name)].topics = SubscribedTopics(value.topics.begin(), value.topics.end());
}

template <class Value>
Result<void> load_value(ByteView bytes, std::string_view name, StoredConsumerGroup& group) {
  protocol::Reader in(bytes);
  protocol::Arena arena;
  Value value;
  const std::int16_t version = in.i16();
  TRY_DO(protocol::decode(in, version, arena, value));
  store_value(value, name, group);
  return protocol::ok();
}

}  // namespace

CoordinatorRecord group_epoch_record(const StoredConsumerGroup& group) {
  return make_record({ConsumerRecordType::kGroupEpoch, group.id}, GroupEpochValue{group.epoch, group.metadata_hash});
}

CoordinatorRecord target_epoch_record(const StoredConsumerGroup& group) {
  return make_record({ConsumerRecordType::kTargetEpoch, group.id},
                     TargetEpochValue{group.target_epoch, group.target_timestamp});
}

CoordinatorRecord profile_record(std::string_view group, const ConsumerMember& member) {
  const ConsumerProfile& profile = member.profile;
  const std::vector<std::string_view> topics(profile.topics.begin(), profile.topics.end());
  std::vector<ProfileValue::ClassicProtocol> protocols;
  ProfileValue value;
  value.instance_id = profile.instance_id;
  value.rack_id = profile.rack_id;
  value.client_id = profile.client_id;
  value.client_host = profile.client_host;
  value.subscribed_topic_names = topics;
  value.subscribed_topic_regex = profile.pattern;
  value.rebalance_timeout_ms = static_cast<std::int32_t>(profile.rebalance_timeout.count());
  value.server_assignor = profile.assignor;
  value.classic_member_metadata.reset();
  if (profile.classic) {
    protocols.reserve(profile.classic->protocols.size());
    for (const auto& [name, metadata] : profile.classic->protocols) protocols.push_back({name, metadata});
    value.classic_member_metadata = {static_cast<std::int32_t>(profile.classic->session_timeout.count()), protocols};
  }
  return make_record({ConsumerRecordType::kProfile, group, member.id}, value);
}

CoordinatorRecord target_record(std::string_view group, const ConsumerMember& member) {
  const PartitionsByTopic partitions = group_by_topic(member.target);
  std::vector<TargetValue::TopicPartition> topics;
  topics.reserve(partitions.size());
  for (const auto& [topic, indexes] : partitions) topics.push_back({topic, indexes});
  return make_record({ConsumerRecordType::kTarget, group, member.id}, TargetValue{topics});
}

CoordinatorRecord current_record(std::string_view group, const ConsumerMember& member) {
  const CurrentAssignment& current = member.current;
  const EncodedEpochs assigned(current.assigned);
  const EncodedEpochs revoking(current.revoking);
  return make_record({ConsumerRecordType::kCurrent, group, member.id},
                     CurrentValue{current.epoch, current.previous_epoch, static_cast<std::int8_t>(current.state),
                                  assigned.topics, revoking.topics});
}

CoordinatorRecord pattern_record(std::string_view group, std::string_view pattern,
                                 const StoredConsumerGroup::Pattern& resolved, protocol::WallTime now) {
  const std::vector<std::string_view> topics(resolved.topics.begin(), resolved.topics.end());
  return make_record({ConsumerRecordType::kPattern, group, pattern},
                     PatternValue{topics, resolved.version, now.milliseconds});
}

CoordinatorRecord consumer_tombstone(const ConsumerRecordKey& key) { return {encode_key(key), std::nullopt}; }

Result<std::optional<ConsumerRecordKey>> parse_consumer_key(ByteView key) {
  protocol::Reader in(key);
  protocol::Arena arena;
  const auto type = static_cast<ConsumerRecordType>(in.i16());
  const std::optional<bool> named = has_name(type);
  if (!named) return std::optional<ConsumerRecordKey>();
  if (*named) {
    NamedKey decoded;
    TRY_DO(protocol::decode(in, kRecordVersion, arena, decoded));
    return std::optional(ConsumerRecordKey{type, decoded.group_id, decoded.member_id});
  }
  GroupOnlyKey decoded;
  TRY_DO(protocol::decode(in, kRecordVersion, arena, decoded));
  return std::optional(ConsumerRecordKey{type, decoded.group_id});
}

Result<void> load_consumer_record(const ConsumerRecordKey& key, ByteView value, StoredConsumerGroup& group) {
  switch (key.type) {
    case ConsumerRecordType::kGroupEpoch:
      return load_value<GroupEpochValue>(value, key.name, group);
    case ConsumerRecordType::kProfile:
      return load_value<ProfileValue>(value, key.name, group);
    case ConsumerRecordType::kTargetEpoch:
      return load_value<TargetEpochValue>(value, key.name, group);
    case ConsumerRecordType::kTarget:
      return load_value<TargetValue>(value, key.name, group);
    case ConsumerRecordType::kCurrent:
      return load_value<CurrentValue>(value, key.name, group);
    case ConsumerRecordType::kPattern:
      return load_value<PatternValue>(value, key.name, group);
  }
  return make_error_code(protocol::Errc::malformed);
}

}  // namespace braid::broker

#include "broker/share/members/share_group_records.h"

#include <deque>
#include <vector>

#include "protocol/base/arena.h"
#include "protocol/base/check.h"
#include "protocol/base/errc.h"
#include "protocol/messages/cg_10_share_group_member_metadata.h"
#include "protocol/messages/cg_11_share_group_metadata.h"
#include "protocol/messages/cg_12_share_group_target_assignment_metadata.h"
#include "protocol/messages/cg_13_share_group_target_assignment_member.h"
#include "protocol/messages/cg_14_share_group_current_member_assignment.h"
#include "protocol/messages/cg_15_share_group_state_partition_metadata.h"
#include "protocol/messages/copied_share_group.h"
#include "protocol/messages/decoded.h"
#include "protocol/messages/encoded.h"

namespace braid::broker {
namespace {
namespace share_records {

using ProfileValue = protocol::ShareGroupMemberMetadataValue;
using GroupEpochValue = protocol::CopiedShareGroupData;
using TargetEpochValue = protocol::ShareGroupTargetAssignmentMetadataValue;
using TargetValue = protocol::ShareGroupTargetAssignmentMemberValue;
using CurrentValue = protocol::ShareGroupCurrentMemberAssignmentValue;
using StateTopicsValue = protocol::ShareGroupStatePartitionMetadataValue;

// Every key has one of these two layouts.
using GroupOnlyKey = protocol::ShareGroupMetadataKey;
using MemberKey = protocol::ShareGroupMemberMetadataKey;

constexpr std::int16_t kVersion = 0;

bool describes_member(ShareRecordType type) {
  return type == ShareRecordType::kProfile || type == ShareRecordType::kTarget || type == ShareRecordType::kCurrent;
}

template <class Value>
protocol::Bytes encode_value(const Value& value) {
  return encode_prefixed(kVersion, value, kVersion);
}

/// The result borrows from `partitions`.
template <class Topic>
std::vector<Topic> to_wire_topics(const PartitionsByTopic& partitions) {
  std::vector<Topic> topics;
  topics.reserve(partitions.size());
  for (const auto& [topic, indexes] : partitions) topics.push_back({topic, indexes});
  return topics;
}

template <class Topic>
ConsumedPartitions from_wire_topics(std::span<const Topic> topics) {
  ConsumedPartitions partitions;
  for (const Topic& topic : topics)
    for (const std::int32_t index : topic.partitions) partitions.insert({topic.topic_id, index});
  return partitions;
}

protocol::Bytes encode_member(ShareRecordType type, const ShareMember& member) {
  if (type == ShareRecordType::kProfile) {
    const ShareProfile& profile = member.profile;
    const std::vector<std::string_view> topics(profile.topics.begin(), profile.topics.end());
    return encode_value(ProfileValue{profile.rack_id, profile.client_id, profile.client_host, topics});
  }
  const PartitionsByTopic partitions =
      group_by_topic(type == ShareRecordType::kTarget ? member.target : member.assigned);
  if (type == ShareRecordType::kTarget)
    return encode_value(TargetValue{to_wire_topics<TargetValue::TopicPartition>(partitions)});
  const auto topics = to_wire_topics<CurrentValue::TopicPartitions>(partitions);
  return encode_value(CurrentValue{member.epoch, member.previous_epoch, 0, topics});
}

protocol::Bytes encode_group(ShareRecordType type, const StoredShareGroup& group) {
  if (type == ShareRecordType::kGroupEpoch) {
    const std::vector<protocol::Uuid> copied(group.copied_topics.begin(), group.copied_topics.end());
    const std::vector<protocol::Uuid> uncopied(group.uncopied_topics.begin(), group.uncopied_topics.end());
    return encode_value(GroupEpochValue{group.epoch, group.metadata_hash, copied, uncopied});
  }
  if (type == ShareRecordType::kTargetEpoch)
    return encode_value(TargetEpochValue{group.target_epoch, group.target_timestamp});
  std::deque<std::vector<std::int32_t>> indexes;
  const auto infos_of = [&](const StateTopics& topics) {
    std::vector<StateTopicsValue::TopicPartitionsInfo> infos;
    for (const auto& [id, topic] : topics)
      infos.push_back({id, topic.name, indexes.emplace_back(topic.partitions.begin(), topic.partitions.end())});
    return infos;
  };
  const auto initializing = infos_of(group.initializing);
  const auto initialized = infos_of(group.initialized);
  std::vector<StateTopicsValue::TopicInfo> deleting;
  for (const auto& [id, topic] : group.deleting) deleting.push_back({id, topic.name});
  return encode_value(StateTopicsValue{initializing, initialized, deleting});
}

void store(const ProfileValue& value, ShareMember& member) {
  member.profile = {std::optional<std::string>(value.rack_id), std::string(value.client_id),
                    std::string(value.client_host),
                    SubscribedTopics(value.subscribed_topic_names.begin(), value.subscribed_topic_names.end())};
}

void store(const TargetValue& value, ShareMember& member) { member.target = from_wire_topics(value.topic_partitions); }

void store(const CurrentValue& value, ShareMember& member) {
  member.epoch = value.member_epoch;
  member.previous_epoch = value.previous_member_epoch;
  member.assigned = from_wire_topics(value.assigned_partitions);
}

void store(const GroupEpochValue& value, StoredShareGroup& group) {
  group.epoch = value.epoch;
  group.metadata_hash = value.metadata_hash;
  group.copied_topics = {value.copied_topics.begin(), value.copied_topics.end()};
  group.uncopied_topics = {value.uncopied_topics.begin(), value.uncopied_topics.end()};
}

void store(const TargetEpochValue& value, StoredShareGroup& group) {
  group.target_epoch = value.assignment_epoch;
  group.target_timestamp = value.assignment_timestamp;
}

void store(const StateTopicsValue& value, StoredShareGroup& group) {
  const auto add = [](std::span<const StateTopicsValue::TopicPartitionsInfo> infos, StateTopics& topics) {
    for (const auto& info : infos)
      topics[info.topic_id] = {std::string(info.topic_name), {info.partitions.begin(), info.partitions.end()}};
  };
  add(value.initializing_topics, group.initializing);
  add(value.initialized_topics, group.initialized);
  for (const auto& info : value.deleting_topics) group.deleting[info.topic_id].name = info.topic_name;
}

template <class Value, class Owner>
protocol::Result<void> read_value(protocol::ByteView bytes, Owner& owner) {
  protocol::Reader in(bytes);
  protocol::Arena arena;
  Value value;
  const std::int16_t version = in.i16();
  TRY_DO(protocol::decode(in, version, arena, value));
  store(value, owner);
  return protocol::ok();
}

}  // namespace share_records
}  // namespace

GroupRecord share_tombstone(ShareRecordType type, std::string_view group_id, std::string_view member_id) {
  using namespace share_records;
  const auto number = static_cast<std::int16_t>(type);
  return {describes_member(type) ? encode_prefixed(number, MemberKey{group_id, member_id}, kVersion)
                                 : encode_prefixed(number, GroupOnlyKey{group_id}, kVersion),
          std::nullopt};
}

GroupRecord share_record(ShareRecordType type, const StoredShareGroup& group, const ShareMember* member) {
  using namespace share_records;
  protocol::check(describes_member(type) == (member != nullptr), "a member is given for the records of members");
  if (member == nullptr) return {share_tombstone(type, group.id).key, encode_group(type, group)};
  return {share_tombstone(type, group.id, member->id).key, encode_member(type, *member)};
}

protocol::Result<void> read_share_record(const StoredRecord& record, StoredShareGroup& group) {
  using namespace share_records;
  protocol::Reader in(record.key);
  const auto type = static_cast<ShareRecordType>(in.i16());
  if (type == ShareRecordType::kGroupEpoch) return read_value<GroupEpochValue>(record.value, group);
  if (type == ShareRecordType::kTargetEpoch) return read_value<TargetEpochValue>(record.value, group);
  if (type == ShareRecordType::kStateTopics) return read_value<StateTopicsValue>(record.value, group);
  if (!describes_member(type)) return make_error_code(protocol::Errc::malformed);

  protocol::Arena arena;
  MemberKey key;
  TRY_DO(protocol::decode(in, kVersion, arena, key));
  ShareMember& member = group.members[std::string(key.member_id)];
  member.id = key.member_id;
  if (type == ShareRecordType::kProfile) return read_value<ProfileValue>(record.value, member);
  return type == ShareRecordType::kTarget ? read_value<TargetValue>(record.value, member)
                                          : read_value<CurrentValue>(record.value, member);
}

StoredShareGroup read_share_group(std::string_view id, std::span<const StoredRecord> records) {
  StoredShareGroup group;
  group.id = id;
  for (const StoredRecord& record : records)
    protocol::check(read_share_record(record, group).has_value(), "a record that was replayed can be read");
  return group;
}

}  // namespace braid::broker

#include "broker/coordinator/streams/streams_records.h"

#include <algorithm>
#include <cstddef>
#include <limits>
#include <utility>
#include <vector>

#include "broker/config/value.h"
#include "protocol/base/arena.h"
#include "protocol/base/check.h"
#include "protocol/base/errc.h"
#include "protocol/messages/cg_17_streams_group_metadata.h"
#include "protocol/messages/cg_19_streams_group_member_metadata.h"
#include "protocol/messages/cg_20_streams_group_target_assignment_metadata.h"
#include "protocol/messages/cg_21_streams_group_target_assignment_member.h"
#include "protocol/messages/cg_22_streams_group_current_member_assignment.h"
#include "protocol/messages/cg_23_streams_group_topology.h"
#include "protocol/messages/decoded.h"
#include "protocol/messages/encoded.h"

namespace braid::broker {
namespace {
namespace streams_records {

using protocol::Arena;
using protocol::Result;
using Type = StreamsRecordType;
using GroupEpochValue = protocol::StreamsGroupMetadataValue;
using ProfileValue = protocol::StreamsGroupMemberMetadataValue;
using TargetEpochValue = protocol::StreamsGroupTargetAssignmentMetadataValue;
using TargetValue = protocol::StreamsGroupTargetAssignmentMemberValue;
using CurrentValue = protocol::StreamsGroupCurrentMemberAssignmentValue;
using TopologyValue = protocol::StreamsGroupTopologyValue;

// Every key has one of these two layouts.
using GroupKey = protocol::StreamsGroupMetadataKey;
using MemberKey = protocol::StreamsGroupMemberMetadataKey;

constexpr std::int16_t kVersion = 0;
constexpr std::string_view kStandbyCountKey = "num.standby.replicas";
constexpr std::string_view kRackTagsKey = "rack.aware.assignment.tags";
/// What is encoded was admitted under the bounds of a request already.
constexpr std::size_t kUnbounded = std::numeric_limits<std::size_t>::max() / 2;

bool names_member(Type type) { return type == Type::kProfile || type == Type::kTarget || type == Type::kCurrent; }

template <class Value>
protocol::Bytes encoded(const Value& value) {
  return encode_prefixed(kVersion, value, kVersion);
}

protocol::Bytes encode_group_epoch(const StoredStreamsGroup& group) {
  const TaskAssignmentConfig& config = group.assignment_config;
  const std::string standby_count = std::to_string(config.standby_count);
  const std::string tags = join_list(std::vector<std::string_view>(config.rack_tags.begin(), config.rack_tags.end()));
  std::vector<GroupEpochValue::LastAssignmentConfig> configs = {{kStandbyCountKey, standby_count}};
  if (!tags.empty()) configs.push_back({kRackTagsKey, tags});
  return encoded(GroupEpochValue{group.epoch, group.metadata_hash, group.validated_topology_epoch, configs});
}

protocol::Bytes encode_topology(const StreamsTopology& topology) {
  Arena arena(kUnbounded);
  const auto encode_group = [](const CopartitionGroup& group) {
    return TopologyValue::CopartitionGroup{group.sources, {}, group.repartition_sources};
  };
  const auto encode_part = [&](const Subtopology& part) {
    auto message = encode_subtopology<TopologyValue::Subtopology>(arena, part);
    message.copartition_groups = arena_transform(arena, part.copartition_groups, encode_group);
    return message;
  };
  return encoded(TopologyValue{topology.epoch, arena_transform(arena, topology.subtopologies, encode_part)});
}

protocol::Bytes encode_profile(const StreamsProfile& profile) {
  Arena arena(kUnbounded);
  ProfileValue value;
  value.instance_id = profile.instance_id;
  value.rack_id = profile.rack_id;
  value.client_id = profile.client_id;
  value.client_host = profile.client_host;
  value.rebalance_timeout_ms = static_cast<std::int32_t>(profile.rebalance_timeout.count());
  value.topology_epoch = profile.topology_epoch;
  value.process_id = profile.process_id;
  if (profile.endpoint) value.user_endpoint = ProfileValue::Endpoint{profile.endpoint->host, profile.endpoint->port};
  value.client_tags = encode_key_values<ProfileValue::KeyValue>(arena, profile.tags);
  return encoded(value);
}

protocol::Bytes encode_target(const TasksByRole& target) {
  Arena arena(kUnbounded);
  return encoded(TargetValue{encode_tasks<TargetValue::TaskIds>(arena, target.active),
                             encode_tasks<TargetValue::TaskIds>(arena, target.standby)});
}

protocol::Bytes encode_current(const CurrentTasks& current) {
  Arena arena(kUnbounded);
  CurrentValue value{current.epoch, current.previous_epoch, static_cast<std::int8_t>(current.state)};
  value.active_tasks = encode_tasks<CurrentValue::TaskIds>(arena, current.assigned.active);
  value.standby_tasks = encode_tasks<CurrentValue::TaskIds>(arena, current.assigned.standby);
  value.active_tasks_pending_revocation = encode_tasks<CurrentValue::TaskIds>(arena, current.revoking.active);
  value.standby_tasks_pending_revocation = encode_tasks<CurrentValue::TaskIds>(arena, current.revoking.standby);
  return encoded(value);
}

// -- loading

StreamsMember& member_in(StoredStreamsGroup& group, std::string_view id) {
  StreamsMember& member = group.members[std::string(id)];
  member.id = id;
  return member;
}

/// A task without an epoch of its own counts as assigned in the member's.
TaskEpochs decode_task_epochs(std::span<const CurrentValue::TaskIds> lists, std::int32_t member_epoch) {
  TaskEpochs tasks;
  for (const CurrentValue::TaskIds& list : lists) {
    const auto epochs = list.assignment_epochs.value_or(std::span<const std::int32_t>());
    for (std::size_t i = 0; i < list.partitions.size(); ++i)
      tasks[{std::string(list.subtopology_id), list.partitions[i]}] = i < epochs.size() ? epochs[i] : member_epoch;
  }
  return tasks;
}

// Each store() returns false, and changes nothing, if the value makes no sense.

bool store(const GroupEpochValue& value, std::string_view /*member_id*/, StoredStreamsGroup& group) {
  group.epoch = value.epoch;
  group.metadata_hash = value.metadata_hash;
  group.validated_topology_epoch = value.validated_topology_epoch;
  if (!value.last_assignment_configs) return true;
  for (const auto& [key, text] : *value.last_assignment_configs) {
    TaskAssignmentConfig& config = group.assignment_config;
    if (key == kStandbyCountKey) config.standby_count = static_cast<std::int32_t>(parse_integer(text).value_or(0));
    if (key != kRackTagsKey) continue;
    for (const std::string_view tag : split_list(text)) config.rack_tags.emplace_back(tag);
  }
  return true;
}

bool store(const TargetEpochValue& value, std::string_view /*member_id*/, StoredStreamsGroup& group) {
  group.target_epoch = value.assignment_epoch;
  group.target_timestamp = value.assignment_timestamp;
  return true;
}

bool store(const TopologyValue& value, std::string_view /*member_id*/, StoredStreamsGroup& group) {
  StreamsTopology topology = decode_topology(value);
  if (!topology.defect().empty()) return false;
  group.topology = std::move(topology);
  return true;
}

bool store(const ProfileValue& value, std::string_view member_id, StoredStreamsGroup& group) {
  StreamsProfile& profile = member_in(group, member_id).profile;
  profile.instance_id = value.instance_id;
  profile.rack_id = value.rack_id;
  profile.client_id = value.client_id;
  profile.client_host = value.client_host;
  profile.rebalance_timeout = std::chrono::milliseconds(value.rebalance_timeout_ms);
  profile.topology_epoch = value.topology_epoch;
  profile.process_id = value.process_id;
  if (value.user_endpoint)
    profile.endpoint = QueryEndpoint{std::string(value.user_endpoint->host), value.user_endpoint->port};
  profile.tags = decode_key_values(value.client_tags);
  return true;
}

bool store(const TargetValue& value, std::string_view member_id, StoredStreamsGroup& group) {
  member_in(group, member_id).target = {decode_tasks(value.active_tasks), decode_tasks(value.standby_tasks)};
  return true;
}

bool store(const CurrentValue& value, std::string_view member_id, StoredStreamsGroup& group) {
  const auto state = static_cast<TaskState>(value.state);
  if (state < TaskState::kStable || state > TaskState::kUnreleased) return false;
  member_in(group, member_id).current = {
      value.member_epoch,
      value.previous_member_epoch,
      state,
      {decode_task_epochs(value.active_tasks, value.member_epoch), decode_tasks(value.standby_tasks)},
      {decode_task_epochs(value.active_tasks_pending_revocation, value.member_epoch),
       decode_tasks(value.standby_tasks_pending_revocation)}};
  return true;
}

template <class Value>
Result<void> load_value(protocol::ByteView bytes, std::string_view member_id, StoredStreamsGroup& group) {
  protocol::Reader in(bytes);
  Arena arena;
  Value value;
  const std::int16_t version = in.i16();
  TRY_DO(protocol::decode(in, version, arena, value));
  if (!store(value, member_id, group)) return make_error_code(protocol::Errc::malformed);
  return protocol::ok();
}

Result<void> load(const StoredRecord& record, StoredStreamsGroup& group) {
  protocol::Reader in(record.key);
  Arena arena;
  const auto type = static_cast<Type>(in.i16());
  MemberKey key;
  if (names_member(type)) {
    TRY_DO(protocol::decode(in, kVersion, arena, key));
  }
  switch (type) {
    case Type::kGroupEpoch:
      return load_value<GroupEpochValue>(record.value, key.member_id, group);
    case Type::kProfile:
      return load_value<ProfileValue>(record.value, key.member_id, group);
    case Type::kTargetEpoch:
      return load_value<TargetEpochValue>(record.value, key.member_id, group);
    case Type::kTarget:
      return load_value<TargetValue>(record.value, key.member_id, group);
    case Type::kCurrent:
      return load_value<CurrentValue>(record.value, key.member_id, group);
    case Type::kTopology:
      return load_value<TopologyValue>(record.value, key.member_id, group);
  }
  return make_error_code(protocol::Errc::malformed);
}

}  // namespace streams_records
}  // namespace

CoordinatorRecord streams_tombstone(StreamsRecordType type, std::string_view group_id, std::string_view member_id) {
  using streams_records::kVersion;
  const auto prefix = static_cast<std::int16_t>(type);
  if (streams_records::names_member(type))
    return {encode_prefixed(prefix, streams_records::MemberKey{group_id, member_id}, kVersion), std::nullopt};
  return {encode_prefixed(prefix, streams_records::GroupKey{group_id}, kVersion), std::nullopt};
}

CoordinatorRecord streams_record(StreamsRecordType type, const StoredStreamsGroup& group) {
  using enum StreamsRecordType;
  CoordinatorRecord record = streams_tombstone(type, group.id);
  if (type == kGroupEpoch) record.value = streams_records::encode_group_epoch(group);
  if (type == kTopology) record.value = streams_records::encode_topology(group.topology);
  if (type == kTargetEpoch)
    record.value =
        streams_records::encoded(streams_records::TargetEpochValue{group.target_epoch, group.target_timestamp});
  protocol::check(record.value.has_value(), "the record type describes a group");
  return record;
}

CoordinatorRecord streams_record(StreamsRecordType type, std::string_view group_id, const StreamsMember& member) {
  using enum StreamsRecordType;
  CoordinatorRecord record = streams_tombstone(type, group_id, member.id);
  if (type == kProfile) record.value = streams_records::encode_profile(member.profile);
  if (type == kTarget) record.value = streams_records::encode_target(member.target);
  if (type == kCurrent) record.value = streams_records::encode_current(member.current);
  protocol::check(record.value.has_value(), "the record type describes a member");
  return record;
}

protocol::Result<void> load_streams_record(const StoredRecord& record, StoredStreamsGroup& group) {
  return streams_records::load(record, group);
}

StoredStreamsGroup read_streams_group(std::string_view id, std::span<const StoredRecord> records) {
  StoredStreamsGroup stored;
  stored.id = id;
  for (const StoredRecord& record : records)
    protocol::check(load_streams_record(record, stored).has_value(), "a record that was replayed can be read");
  return stored;
}

}  // namespace braid::broker

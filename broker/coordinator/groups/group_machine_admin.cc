// What tools see of groups, and how they end one.
#include "broker/coordinator/groups/embedded_protocol.h"
#include "broker/coordinator/groups/group_machine.h"

namespace braid::broker {

using protocol::ErrorCode;

DescribedGroup GroupMachine::describe(std::string_view group_id) {
  DescribedGroup described;
  const Group* const group = find(group_id);
  if (group == nullptr) {
    if (durable_.find(group_id) != nullptr && !consumer_groups_.contains(group_id))
      described.state = GroupState::kEmpty;
    return described;
  }
  described.state = group->state();
  described.protocol_type = group->protocol_type().value_or("");
  const bool stable = group->state() == GroupState::kStable;
  if (stable) described.protocol_name = group->protocol_name().value_or("");
  described.members.reserve(group->size());
  for (const GroupMember& member : group->members()) {
    DescribedMember& each = described.members.emplace_back();
    each.member_id = member.id;
    each.instance_id = member.instance_id;
    each.client_id = member.client_id;
    each.client_host = member.client_host;
    each.assignment = member.assignment;
    if (!stable) continue;
    if (const protocol::Bytes* const metadata = member.metadata(described.protocol_name)) each.metadata = *metadata;
  }
  return described;
}

ListedGroup GroupMachine::summarize(std::string_view group_id) const {
  if (const auto found = consumer_groups_.find(group_id); found != consumer_groups_.end()) {
    const ConsumerGroup& group = *found->second.group;
    return {found->first, std::string(kConsumerProtocolType), state_of(group), GroupType::kConsumer, group.size()};
  }
  if (const auto found = live_.find(group_id); found != live_.end()) {
    const Group& group = *found->second;
    return {found->first, group.protocol_type().value_or(""), group.state(), GroupType::kClassic, group.size()};
  }
  return {std::string(group_id), "", durable_.find(group_id) != nullptr ? GroupState::kEmpty : GroupState::kDead};
}

std::vector<ListedGroup> GroupMachine::list() const {
  std::vector<ListedGroup> listed;
  listed.reserve(live_.size());
  for (const auto& [id, group] : live_) listed.push_back(summarize(id));
  for (const auto& [id, durable] : durable_.groups())
    if (!live_.contains(id)) listed.push_back(summarize(id));
  return listed;
}

ErrorCode GroupMachine::remove_group(std::string_view group_id, GroupOutcome& out) {
  const GroupState state = summarize(group_id).state;
  if (state == GroupState::kDead) return ErrorCode::kGroupIdNotFound;
  if (state != GroupState::kEmpty) return ErrorCode::kNonEmptyGroup;
  if (const DurableGroups::DurableGroup* const durable = durable_.find(group_id)) {
    for (const auto& [topic, partitions] : durable->offsets)
      for (const auto& [partition, committed] : partitions)
        out.records.push_back(record_of_no_offset({group_id, topic, partition}));
    for (const auto& [key, pending] : durable->pending)
      out.records.push_back(record_of_no_offset({group_id, key.topic, key.partition}));
  }
  delete_membership(group_id, out);
  return ErrorCode::kNone;
}

/// Deletes an empty group of either type, but not its offsets.
void GroupMachine::delete_membership(std::string_view group_id, GroupOutcome& out) {
  const DurableGroups::DurableGroup* const durable = durable_.find(group_id);
  if (durable != nullptr && durable->metadata) out.records.push_back(record_of_no_group(group_id));
  if (const auto classic = live_.find(group_id); classic != live_.end()) live_.erase(classic);
  if (const ConsumerGroup* const group = find_consumer_group(group_id)) delete_consumer_group(*group, out);
}

}  // namespace braid::broker

// Consumer groups (KIP-848) within the machine: how they begin and lose members.
#include <algorithm>

#include "broker/config/excerpt.h"
#include "broker/coordinator/groups/group_machine.h"

namespace braid::broker {

using protocol::ErrorCode;

GroupState state_of(const ConsumerGroup& group) {
  const StoredConsumerGroup& stored = group.stored();
  if (stored.members.empty()) return GroupState::kEmpty;
  if (stored.epoch != stored.target_epoch) return GroupState::kAssigning;
  const auto is_reconciled = [&](const auto& member) { return group.is_reconciled(member.second); };
  return std::ranges::all_of(stored.members, is_reconciled) ? GroupState::kStable : GroupState::kReconciling;
}

ConsumerGroup* GroupMachine::find_consumer_group(std::string_view group_id) {
  const auto found = consumer_groups_.find(group_id);
  return found == consumer_groups_.end() ? nullptr : found->second.group.get();
}

std::string GroupMachine::why_no_consumer_group(std::string_view group_id) const {
  const bool is_classic = live_.contains(group_id) || durable_.find(group_id) != nullptr;
  return std::string("Group ")
      .append(excerpt(group_id))
      .append(is_classic ? " is not a consumer group." : " not found.");
}

void GroupMachine::add_consumer_group(std::unique_ptr<ConsumerGroup> group) {
  const std::string id = group->stored().id;
  TimedConsumerGroup& added = consumer_groups_.try_emplace(id, id).first->second;
  added.group = std::move(group);
  set_timer(*added.group);
}

void GroupMachine::delete_consumer_group(const ConsumerGroup& group, GroupOutcome& out) {
  group.write_tombstones(out.records);
  consumer_groups_.erase(consumer_groups_.find(group.stored().id));
}

void GroupMachine::set_timer(const ConsumerGroup& group) {
  if (const auto due = group.next_due()) timers_.set(consumer_groups_.at(group.stored().id).timer, *due);
}

ConsumerHeartbeatResult GroupMachine::consumer_heartbeat(const ConsumerHeartbeat& request, GroupTime time,
                                                         GroupOutcome& out) {
  ConsumerGroup* const group = find_consumer_group(request.group_id);
  if (group == nullptr && request.epoch == kJoinEpoch) return begin_consumer_group(request, time, out);
  if (group == nullptr) return {ErrorCode::kGroupIdNotFound, why_no_consumer_group(request.group_id)};

  const std::int32_t epoch = group->stored().epoch;
  const std::int32_t target_epoch = group->stored().target_epoch;
  ConsumerHeartbeatResult result = apply_heartbeat(*group, request, step_of(time, out));
  if (group->stored().target_epoch != target_epoch) out.events.push_back(event_of("assignment computed", *group));
  set_timer(*group);
  if (request.epoch == kLeaveEpoch && result.error == ErrorCode::kNone) downgrade_if_classic(*group, epoch, time, out);
  return result;
}

/// The new group replaces a classic one of the same name only if its first member is accepted.
ConsumerHeartbeatResult GroupMachine::begin_consumer_group(const ConsumerHeartbeat& request, GroupTime time,
                                                           GroupOutcome& out) {
  StoredConsumerGroup stored;
  stored.id = request.group_id;
  Group* const classic = find(request.group_id);
  const bool upgrades = classic != nullptr && classic->size() > 0;
  if (upgrades) {
    if (const auto obstacle = convert_members(*classic, stored))
      return {ErrorCode::kGroupIdNotFound, std::string("The classic group cannot be upgraded: ").append(*obstacle)};
  }
  std::vector<GroupRecord> records;
  if (classic != nullptr) records.push_back(record_of_no_group(request.group_id));
  const ConsumerStep step{time.now, time.wall, records};
  auto group = std::make_unique<ConsumerGroup>(std::move(stored), settings_.consumer, environment_, time.now);
  group->write_all(upgrades && classic->state() != GroupState::kStable, step);
  ConsumerHeartbeatResult result = apply_heartbeat(*group, request, step);
  if (result.error != ErrorCode::kNone) return result;

  if (classic != nullptr) {
    for (GroupMember& member : classic->members()) end_waiting(*classic, member, ErrorCode::kRebalanceInProgress, out);
    live_.erase(live_.find(request.group_id));
  }
  out.records = std::move(records);
  out.events.push_back(event_of(upgrades ? "upgraded to the consumer protocol" : "assignment computed", *group));
  add_consumer_group(std::move(group));
  return result;
}

void GroupMachine::expire_consumers(ConsumerGroup& group, GroupTime time, GroupOutcome& out) {
  const std::set<std::string> expired = group.take_expired(time.now);
  set_timer(group);
  if (!expired.empty()) out.events.push_back(event_of("removing members that timed out", group));
  remove_consumers(group, expired, time, out);
}

void GroupMachine::remove_consumers(ConsumerGroup& group, const std::set<std::string>& member_ids, GroupTime time,
                                    GroupOutcome& out) {
  if (member_ids.empty()) return;
  const std::int32_t epoch = group.stored().epoch;
  group.remove(member_ids, step_of(time, out));
  downgrade_if_classic(group, epoch, time, out);
}

}  // namespace braid::broker

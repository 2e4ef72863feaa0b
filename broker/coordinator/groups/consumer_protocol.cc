// Consumer groups (KIP-848): how they begin and lose members.
#include "broker/coordinator/groups/consumer_protocol.h"

namespace braid::broker {

using protocol::ErrorCode;

ConsumerHeartbeatResult ConsumerProtocol::heartbeat(const ConsumerHeartbeat& request, GroupTime time,
                                                    GroupOutcome& out) {
  ConsumerGroup* const group = groups_.find_as<LiveConsumerGroup>(request.group_id);
  const LiveGroup* const known = groups_.find(request.group_id);
  if (request.epoch == kJoinEpoch && (known == nullptr || known->type() == GroupType::kClassic))
    return begin_consumer_group(request, time, out);
  if (group == nullptr)
    return {ErrorCode::kGroupIdNotFound, groups_.why_not_found(request.group_id, GroupType::kConsumer)};

  const std::int32_t epoch = group->stored().epoch;
  const std::int32_t target_epoch = group->stored().target_epoch;
  ConsumerHeartbeatResult result = apply_heartbeat(*group, request, step_of(time, out));
  if (group->stored().target_epoch != target_epoch) out.events.push_back(event_of("assignment computed", *group));
  set_timer(*group);
  if (request.epoch == kLeaveEpoch && result.error == ErrorCode::kNone) downgrade_if_classic(*group, epoch, time, out);
  return result;
}

/// The new group replaces a classic one of the same name only if its first member is accepted.
ConsumerHeartbeatResult ConsumerProtocol::begin_consumer_group(const ConsumerHeartbeat& request, GroupTime time,
                                                               GroupOutcome& out) {
  StoredConsumerGroup stored;
  stored.id = request.group_id;
  Group* const classic = groups_.find_as<Group>(request.group_id);
  const bool upgrades = classic != nullptr && classic->size() > 0;
  if (upgrades) {
    if (const auto obstacle = convert_members(*classic, stored))
      return {ErrorCode::kGroupIdNotFound, std::string("The classic group cannot be upgraded: ").append(*obstacle)};
  }
  std::vector<GroupRecord> records;
  if (classic != nullptr) records.push_back(record_of_no_group(request.group_id));
  const ConsumerStep step{time.now, time.wall, records};
  auto group = std::make_unique<LiveConsumerGroup>(std::move(stored), settings_.consumer, environment_, time.now);
  group->write_all(upgrades && classic->state() != GroupState::kStable, step);
  ConsumerHeartbeatResult result = apply_heartbeat(*group, request, step);
  if (result.error != ErrorCode::kNone) return result;

  if (classic != nullptr) {
    for (GroupMember& member : classic->members())
      ClassicRebalancer::end_waiting(*classic, member, ErrorCode::kRebalanceInProgress, out);
    groups_.forget(request.group_id);
  }
  out.records = std::move(records);
  out.events.push_back(event_of(upgrades ? "upgraded to the consumer protocol" : "assignment computed", *group));
  groups_.add(request.group_id, std::move(group));
  return result;
}

void ConsumerProtocol::expire_consumers(ConsumerGroup& group, GroupTime time, GroupOutcome& out) {
  const std::set<std::string> expired = group.roster().take_expired(time.now);
  set_timer(group);
  if (!expired.empty()) out.events.push_back(event_of("removing members that timed out", group));
  remove_consumers(group, expired, time, out);
}

void ConsumerProtocol::remove_consumers(ConsumerGroup& group, const std::set<std::string>& member_ids, GroupTime time,
                                        GroupOutcome& out) {
  if (member_ids.empty()) return;
  const std::int32_t epoch = group.stored().epoch;
  group.remove(member_ids, step_of(time, out));
  downgrade_if_classic(group, epoch, time, out);
}

}  // namespace braid::broker

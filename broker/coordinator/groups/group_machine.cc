#include "broker/coordinator/groups/group_machine.h"

#include <algorithm>

#include "protocol/base/check.h"

namespace braid::broker {

using protocol::ErrorCode;

void GroupMachine::finish_loading(GroupTime time, GroupOutcome& out) {
  for (const auto& [id, durable] : durable_.groups()) {
    if (!durable.consumer_records.empty()) {
      add_consumer_group(
          std::make_unique<ConsumerGroup>(durable.load_consumer_group(id), settings_.consumer, environment_, time.now));
      continue;
    }
    if (!durable.metadata) continue;
    auto group = Group::from_record(id, *durable.metadata);
    protocol::check(group.has_value(), "a record that was replayed can be read");
    for (GroupMember& member : (*group)->members()) restart_session(member, time);
    if ((*group)->loaded_without_leader) start_rebalance(**group, time, out);
    live_[id] = *std::move(group);
  }
}

Group* GroupMachine::find(std::string_view group_id) {
  const auto found = live_.find(group_id);
  return found == live_.end() ? nullptr : found->second.get();
}

void GroupMachine::drop_if_unused(Group& group) {
  if (group.state() != GroupState::kEmpty || group.size() > 0 || group.pending_count() > 0) return;
  const DurableGroups::DurableGroup* const durable = durable_.find(group.id());
  if (durable != nullptr && durable->metadata) return;
  live_.erase(live_.find(group.id()));
}

std::size_t GroupMachine::group_count() const { return list().size(); }

ErrorCode GroupMachine::heartbeat(std::string_view group_id, const MemberClaim& claim, GroupTime time) {
  if (ConsumerGroup* const mixed = find_consumer_group(group_id)) return heartbeat_mixed(*mixed, claim, time);
  Group* const group = find(group_id);
  if (group == nullptr) return ErrorCode::kUnknownMemberId;
  if (const ErrorCode error = group->check_member(claim); error != ErrorCode::kNone) return error;
  if (claim.generation != group->generation()) return ErrorCode::kIllegalGeneration;
  GroupMember& member = *group->find(claim.member_id);
  // While it waits for an answer its session does not run.
  if (!member.join && !member.sync) restart_session(member, time);
  return group->state() == GroupState::kPreparingRebalance ? ErrorCode::kRebalanceInProgress : ErrorCode::kNone;
}

void GroupMachine::restart_session(GroupMember& member, GroupTime time) {
  timers_.set(member.timer, time.now + member.session_timeout);
}

void GroupMachine::tick(GroupTime time, GroupOutcome& out) {
  // One that is set meanwhile waits for the next tick, also when it is due at once: this one ends, whatever timeouts
  // members ask for.
  GroupTimers due = timers_.take_due(time.now);
  while (const GroupTimer* const timer = due.pop(time.now)) timer_passed(*timer, time, out);
}

void GroupMachine::timer_passed(const GroupTimer& timer, GroupTime time, GroupOutcome& out) {
  if (timer.kind() == GroupTimerKind::kConsumerGroup)
    return expire_consumers(*find_consumer_group(timer.group_id()), time, out);
  Group& group = *live_.find(timer.group_id())->second;
  switch (timer.kind()) {
    case GroupTimerKind::kMember: {
      GroupMember& member = *group.find(timer.member_id());
      // A client whose first JoinGroup took too long may still be there: it would join again.
      remove_member(group, member, ErrorCode::kUnknownMemberId, out);
      return after_removal(group, time, out);
    }
    case GroupTimerKind::kPending: {
      group.remove_pending(timer.member_id());
      const bool rests = group.state() == GroupState::kStable || group.state() == GroupState::kCompletingRebalance;
      if (!rests) after_removal(group, time, out);  // nobody waits for it then
      return;
    }
    case GroupTimerKind::kJoin:
      return group.previous_state() == GroupState::kEmpty ? extend_or_complete_first_join(group, time, out)
                                                          : complete_join(group, time, out);
    case GroupTimerKind::kSync:
      return remove_unsynced(group, time, out);
    case GroupTimerKind::kConsumerGroup:
      break;
  }
}

void GroupMachine::end_waiting(ErrorCode error, GroupOutcome& out) {
  for (const auto& [id, group] : live_)
    for (GroupMember& member : group->members()) end_waiting(*group, member, error, out);
}

void GroupMachine::end_waiting(Group& group, GroupMember& member, ErrorCode error, GroupOutcome& out) {
  const bool keeps_id = error != ErrorCode::kUnknownMemberId;  // else it is to ask for a new one
  if (const auto ticket = group.take_join(member))
    refuse_join(*ticket, keeps_id ? std::string_view(member.id) : std::string_view(), error, out);
  answer_sync(group, member, error, out);
}

}  // namespace braid::broker

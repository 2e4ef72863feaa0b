// How a group gets from one generation to the next: who is waited for, how long, and who is left out.
#include <algorithm>

#include "broker/coordinator/groups/classic_rebalancer.h"
#include "broker/coordinator/groups/limits.h"

namespace braid::broker {

using protocol::ErrorCode;

void ClassicRebalancer::rebalance_or_complete(Group& group, GroupTime time, GroupOutcome& out) {
  if (group.state() == GroupState::kPreparingRebalance) {
    complete_join_if_ready(group, time, out);
  } else {
    start_rebalance(group, time, out);
  }
}

void ClassicRebalancer::start_rebalance(Group& group, GroupTime time, GroupOutcome& out) {
  if (group.state() == GroupState::kCompletingRebalance) {
    for (GroupMember& member : group.members()) {
      member.assignment.clear();
      if (!member.sync) continue;
      answer_sync(group, member, ErrorCode::kRebalanceInProgress, out);
      restart_session(member, time);
    }
  }
  group.sync_timer().cancel();
  const bool first = group.state() == GroupState::kEmpty;
  group.enter(GroupState::kPreparingRebalance, time.wall);
  group.rebalance_started = time.now;
  out.events.push_back({"rebalance started", group.id(), group.generation(), group.size()});
  if (!first) return complete_join_if_ready(group, time, out);
  // A group that starts gets some time for more members, so that it does not begin with a row of rebalances (KIP-134).
  group.member_added_meanwhile = false;
  group.initial_delay_left =
      std::max(group.rebalance_timeout() - settings_.initial_rebalance_delay, std::chrono::milliseconds(0));
  timers_.set(group.join_timer(), time.now + settings_.initial_rebalance_delay);
}

void ClassicRebalancer::extend_or_complete_first_join(Group& group, GroupTime time, GroupOutcome& out) {
  if (!group.member_added_meanwhile || group.initial_delay_left.count() == 0) return complete_join(group, time, out);
  group.member_added_meanwhile = false;
  const std::chrono::milliseconds delay = std::min(settings_.initial_rebalance_delay, group.initial_delay_left);
  group.initial_delay_left -= delay;
  timers_.set(group.join_timer(), time.now + delay);
}

void ClassicRebalancer::complete_join_if_ready(Group& group, GroupTime time, GroupOutcome& out) {
  if (group.previous_state() == GroupState::kEmpty) return;  // the first rebalance ends by its timer
  if (group.all_have_joined()) return complete_join(group, time, out);
  if (!group.join_timer().is_set())
    timers_.set(group.join_timer(), group.rebalance_started + group.rebalance_timeout());
}

void ClassicRebalancer::complete_join(Group& group, GroupTime time, GroupOutcome& out) {
  group.join_timer().cancel();
  for (auto next = group.members().begin(); next != group.members().end();) {
    GroupMember& member = *next++;
    if (!member.waits_for_join() && !member.is_static()) group.remove(member);
  }
  if (group.size() > 0 && !group.elect_joined_leader()) {
    // Only static members are left, and none of them is here: their sessions end, or they come.
    const std::chrono::milliseconds timeout = group.rebalance_timeout();
    timers_.set(group.join_timer(), time.now + std::max<std::chrono::milliseconds>(timeout, kNobodyJoinedWaitMin));
    return;
  }
  group.start_generation(time.retention_start());
  out.events.push_back({"rebalance completed", group.id(), group.generation(), group.size()});
  if (group.state() == GroupState::kEmpty) {
    out.records.push_back(group.record());
    return;
  }
  for (GroupMember& member : group.members()) {
    answer_join(group, member, joined_answer(group, member), time, out);
    group.set_sync_pending(member, true);
  }
  timers_.set(group.sync_timer(), time.now + group.rebalance_timeout());
}

void ClassicRebalancer::remove_member(Group& group, GroupMember& member, ErrorCode error, GroupOutcome& out) {
  end_waiting(group, member, error, out);
  group.remove(member);
}

void ClassicRebalancer::after_removal(Group& group, GroupTime time, GroupOutcome& out) {
  switch (group.state()) {
    case GroupState::kEmpty:
    case GroupState::kAssigning:
    case GroupState::kReconciling:
    case GroupState::kNotReady:
    case GroupState::kDead:
      // As in Kafka, a group that never had a member stays Empty until the next check of offset expiry.
      if (group.pending_count() == 0 && groups_.durable().find(group.id()) == nullptr &&
          groups_.size() < kUnwrittenGroupsMax)
        return out.records.push_back(group.record());
      return drop_if_unused(group);
    case GroupState::kPreparingRebalance:
      return complete_join_if_ready(group, time, out);
    case GroupState::kCompletingRebalance:
    case GroupState::kStable:
      return start_rebalance(group, time, out);
  }
}

void ClassicRebalancer::remove_unsynced(Group& group, GroupTime time, GroupOutcome& out) {
  if (group.all_have_synced()) return;
  for (auto next = group.members().begin(); next != group.members().end();) {
    GroupMember& member = *next++;
    if (member.sync_pending) remove_member(group, member, ErrorCode::kUnknownMemberId, out);
  }
  after_removal(group, time, out);
}

void ClassicRebalancer::drop_if_unused(Group& group) {
  if (group.state() != GroupState::kEmpty || group.size() > 0 || group.pending_count() > 0) return;
  const DurableGroups::DurableGroup* const durable = groups_.durable().find(group.id());
  if (durable != nullptr && durable->metadata) return;
  groups_.forget(group.id());
}

void ClassicRebalancer::restart_session(GroupMember& member, GroupTime time) {
  timers_.set(member.timer, time.now + member.session_timeout);
}

void ClassicRebalancer::timer_passed(const GroupTimer& timer, GroupTime time, GroupOutcome& out) {
  Group& group = *groups_.find_as<Group>(timer.group_id());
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
    case GroupTimerKind::kGroup:
      break;
  }
}

void ClassicRebalancer::end_waiting(Group& group, GroupMember& member, ErrorCode error, GroupOutcome& out) {
  const bool keeps_id = error != ErrorCode::kUnknownMemberId;  // else it is to ask for a new one
  if (const auto ticket = group.take_join(member))
    refuse_join(*ticket, keeps_id ? std::string_view(member.id) : std::string_view(), error, out);
  answer_sync(group, member, error, out);
}

JoinAnswer ClassicRebalancer::joined_answer(const Group& group, const GroupMember& member) {
  JoinAnswer answer;
  answer.generation = group.generation();
  answer.protocol_type = group.protocol_type();
  answer.protocol_name = group.protocol_name();
  answer.leader = group.leader().value_or("");
  answer.member_id = member.id;
  if (group.is_leader(member.id)) answer.members = group.joined_members();
  return answer;
}

void ClassicRebalancer::answer_join(Group& group, GroupMember& member, JoinAnswer answer, GroupTime time,
                                    GroupOutcome& out) {
  if (const auto ticket = group.take_join(member)) out.joins.emplace_back(*ticket, std::move(answer));
  restart_session(member, time);
}

void ClassicRebalancer::refuse_join(Ticket ticket, std::string_view member_id, ErrorCode error, GroupOutcome& out) {
  JoinAnswer answer;
  answer.error = error;
  answer.member_id = member_id;
  out.joins.emplace_back(ticket, std::move(answer));
}

void ClassicRebalancer::answer_sync(const Group& group, GroupMember& member, ErrorCode error, GroupOutcome& out) {
  if (!member.sync) return;
  SyncAnswer answer;
  answer.error = error;
  if (error == ErrorCode::kNone) {
    answer.protocol_type = group.protocol_type();
    answer.protocol_name = group.protocol_name();
    answer.assignment = member.assignment;
  }
  out.syncs.emplace_back(*std::exchange(member.sync, std::nullopt), std::move(answer));
}

}  // namespace braid::broker

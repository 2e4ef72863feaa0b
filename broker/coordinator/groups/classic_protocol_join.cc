// JoinGroup: who may join, who is new, and who only comes back.
#include "broker/coordinator/groups/classic_protocol.h"
#include "broker/coordinator/groups/group_value.h"
#include "broker/coordinator/groups/limits.h"

namespace braid::broker {
namespace {

/// A client that is fenced ends for good. So a start must not know an instance by an id that it had before, though the
/// generation in which it got the new one is not written down yet.
void write_new_id(const DurableGroups& durable, const Group& group, const GroupMember& member, GroupOutcome& out) {
  const DurableGroups::DurableGroup* const known = durable.find(group.id());
  if (known == nullptr || !known->metadata) return;
  auto record = record_with_new_id(group.id(), *known->metadata, *member.instance_id, member.id);
  if (record) out.records.push_back(*std::move(record));
}

bool has_room_for_unwritten_group(const GroupTable& groups) {
  return groups.size() < groups.durable().groups().size() + kUnwrittenGroupsMax;
}

/// Drops a random tenth of the groups that have no record yet, whose members then join again. Each user loses in
/// proportion to what it has, so one that has filled the table keeps nobody out. Clients cannot predict `salt`.
void evict_unwritten_groups(GroupTable& groups, std::string_view salt, GroupOutcome& out) {
  const std::hash<std::string_view> hash;
  const std::size_t hashed_salt = hash(salt);
  std::vector<std::string> evicted;
  groups.for_each([&](LiveGroup& live) {
    if (live.type() != Group::kType) return;
    const std::string& id = static_cast<Group&>(live).id();
    const bool is_chosen = (hash(id) ^ hashed_salt) % kUnwrittenGroupsEvictedOneIn == 0;
    if (is_chosen && groups.durable().find(id) == nullptr) evicted.push_back(id);
  });
  for (const std::string& id : evicted) {
    Group& group = *groups.find_as<Group>(id);
    for (GroupMember& member : group.members())
      ClassicRebalancer::end_waiting(group, member, protocol::ErrorCode::kUnknownMemberId, out);
    groups.forget(id);
  }
}

}  // namespace

using protocol::ErrorCode;

void ClassicProtocol::join(const JoinQuestion& question, Ticket ticket, GroupTime time, GroupOutcome& out) {
  Group* group = find(question.group_id);
  const LiveGroup* const other = group == nullptr ? groups_.find(question.group_id) : nullptr;
  if (other != nullptr && !other->is_replaceable())
    return ClassicRebalancer::refuse_join(ticket, "", ErrorCode::kInconsistentGroupProtocol, out);
  if (group == nullptr && question.member_id.empty() && !has_room_for_unwritten_group(groups_))
    evict_unwritten_groups(groups_, question.fresh_member_id, out);
  if (const ErrorCode error = check_room(group, question); error != ErrorCode::kNone) {
    const bool full = error == ErrorCode::kGroupMaxSizeReached;
    ClassicRebalancer::refuse_join(ticket, full ? "" : question.member_id, error, out);
    GroupMember* const left_over = full ? group->find(question.member_id) : nullptr;
    if (left_over == nullptr) return;
    ClassicRebalancer::remove_member(*group, *left_over, ErrorCode::kUnknownMemberId,
                                     out);  // others came first; they don't wait for it
    return rebalancer_.after_removal(*group, time, out);
  }
  if (other != nullptr) groups_.remove(question.group_id, out.records);
  if (group == nullptr) {
    groups_.add(question.group_id, std::make_unique<Group>(std::string(question.group_id)));
    group = find(question.group_id);
  }
  if (!group->supports(question.protocol_type, question.protocols)) {
    ClassicRebalancer::refuse_join(ticket, question.member_id, ErrorCode::kInconsistentGroupProtocol, out);
  } else if (question.member_id.empty()) {
    join_new(*group, question, ticket, time, out);
  } else {
    join_again(*group, question, ticket, time, out);
  }
  rebalancer_.drop_if_unused(*group);
}

ErrorCode ClassicProtocol::check_room(Group* group, const JoinQuestion& question) {
  if (!settings_.allows_session(question.session_timeout)) return ErrorCode::kInvalidSessionTimeout;
  if (group == nullptr) {
    if (!question.member_id.empty()) return ErrorCode::kUnknownMemberId;
    return has_room_for_unwritten_group(groups_) ? ErrorCode::kNone : ErrorCode::kCoordinatorNotAvailable;
  }
  if (question.member_id.empty() && group->pending_count() >= kPendingMembersMax)
    return ErrorCode::kGroupMaxSizeReached;
  const GroupMember* const member = group->find(question.member_id);
  bool room = true;
  switch (group->state()) {
    case GroupState::kEmpty:
    case GroupState::kAssigning:
    case GroupState::kReconciling:
    case GroupState::kNotReady:
    case GroupState::kDead:
      break;
    case GroupState::kPreparingRebalance:  // those who come first are in the next generation (KIP-389)
      room = (member != nullptr && member->waits_for_join()) || group->waiting_for_join() < settings_.size_max;
      break;
    case GroupState::kCompletingRebalance:
    case GroupState::kStable:
      room = member != nullptr || group->size() < settings_.size_max ||
             (question.instance_id && group->find_instance(*question.instance_id) != nullptr);
      break;
  }
  return room ? ErrorCode::kNone : ErrorCode::kGroupMaxSizeReached;
}

void ClassicProtocol::join_new(Group& group, const JoinQuestion& question, Ticket ticket, GroupTime time,
                               GroupOutcome& out) {
  const std::string fresh_id(question.fresh_member_id);
  if (question.instance_id) {
    GroupMember* const known = group.find_instance(*question.instance_id);
    if (known != nullptr) return replace_static(group, *known, question, ticket, time, out);
    return add_and_rebalance(group, fresh_id, question, ticket, time, out);
  }
  if (!question.member_id_required_first) return add_and_rebalance(group, fresh_id, question, ticket, time, out);
  groups_.timers().set(group.add_pending(fresh_id), time.now + question.session_timeout);
  ClassicRebalancer::refuse_join(ticket, fresh_id, ErrorCode::kMemberIdRequired, out);
}

void ClassicProtocol::join_again(Group& group, const JoinQuestion& question, Ticket ticket, GroupTime time,
                                 GroupOutcome& out) {
  if (!question.instance_id && group.is_pending(question.member_id))
    return add_and_rebalance(group, std::string(question.member_id), question, ticket, time, out);
  if (const ErrorCode error = group.check_member({question.member_id, question.instance_id, -1});
      error != ErrorCode::kNone)
    return ClassicRebalancer::refuse_join(ticket, question.member_id, error, out);
  GroupMember& member = *group.find(question.member_id);
  const bool same = member.has_same(question.protocols);
  // It may have missed the answer, or a follower was told of a rebalance that is over: the generation stands.
  const bool stands = (group.state() == GroupState::kCompletingRebalance && same) ||
                      (group.state() == GroupState::kStable && same && !group.is_leader(member.id));
  if (!stands) return update_and_rebalance(group, member, question, ticket, time, out);
  group.update(member, question);
  park_join(group, member, ticket, out);
  rebalancer_.answer_join(group, member, ClassicRebalancer::joined_answer(group, member), time, out);
}

/// A static member starts again: under a new id, as the instance that it was (KIP-345).
void ClassicProtocol::replace_static(Group& group, GroupMember& member, const JoinQuestion& question, Ticket ticket,
                                     GroupTime time, GroupOutcome& out) {
  ClassicRebalancer::end_waiting(group, member, ErrorCode::kFencedInstanceId, out);
  const std::optional<std::string> leader_before = group.leader();
  group.rename(member, std::string(question.fresh_member_id));
  group.update(member, question);
  group.park_join(member, ticket);
  member.timer.cancel();
  if (group.state() != GroupState::kStable || group.voted_protocol() != group.protocol_name()) {
    write_new_id(groups_.durable(), group, member, out);
    return rebalancer_.rebalance_or_complete(group, time, out);
  }
  JoinAnswer answer = ClassicRebalancer::joined_answer(group, member);
  if (question.can_skip_assignment) {
    answer.skip_assignment = group.is_leader(member.id);
  } else {
    // An older client that is told that it leads would assign anew, and the others would not hear of it: it is told the
    // leader's old id.
    answer.leader = leader_before.value_or("");
    answer.members.clear();
  }
  rebalancer_.answer_join(group, member, std::move(answer), time, out);
  out.records.push_back(group.record());
}

void ClassicProtocol::add_and_rebalance(Group& group, std::string member_id, const JoinQuestion& question,
                                        Ticket ticket, GroupTime time, GroupOutcome& out) {
  if (group.state() == GroupState::kPreparingRebalance && group.previous_state() == GroupState::kEmpty)
    group.member_added_meanwhile = true;
  GroupMember& member = group.add(std::move(member_id), question);
  group.park_join(member, ticket);
  groups_.timers().set(member.timer, time.now + kNewMemberJoinMax);
  if (member.is_static())
    write_new_id(groups_.durable(), group, member, out);  // it may have left since that was written
  rebalancer_.rebalance_or_complete(group, time, out);
}

void ClassicProtocol::update_and_rebalance(Group& group, GroupMember& member, const JoinQuestion& question,
                                           Ticket ticket, GroupTime time, GroupOutcome& out) {
  group.update(member, question);
  park_join(group, member, ticket, out);
  rebalancer_.rebalance_or_complete(group, time, out);
}

void ClassicProtocol::park_join(Group& group, GroupMember& member, Ticket ticket, GroupOutcome& out) {
  // The same member on another connection: the first request was given up, or is a mistake.
  if (const auto before = group.take_join(member))
    ClassicRebalancer::refuse_join(*before, member.id, ErrorCode::kRebalanceInProgress, out);
  group.park_join(member, ticket);
  member.timer.cancel();
}

}  // namespace braid::broker

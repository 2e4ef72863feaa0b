// Everything but JoinGroup, which is in classic_protocol_join.cc.
#include <map>

#include "broker/coordinator/groups/classic_protocol.h"
#include "broker/coordinator/groups/limits.h"
#include "protocol/base/check.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;

bool contradicts(const std::optional<std::string_view>& said, const std::optional<std::string>& known) {
  return said && (!known || *said != *known);
}

}  // namespace

void ClassicProtocol::sync(const SyncQuestion& question, Ticket ticket, GroupTime time, GroupOutcome& out) {
  Group* const group = find(question.group_id);
  const ErrorCode error = group == nullptr ? ErrorCode::kUnknownMemberId : check_sync(*group, question);
  if (error != ErrorCode::kNone) return static_cast<void>(out.syncs.emplace_back(ticket, SyncAnswer{error}));
  GroupMember& member = *group->find(question.claim.member_id);
  if (member.sync)
    ClassicRebalancer::answer_sync(*group, member, ErrorCode::kRebalanceInProgress,
                                   out);  // on another connection, given up
  member.sync = ticket;
  member.timer.cancel();
  group->set_sync_pending(member, false);
  if (group->all_have_synced()) group->sync_timer().cancel();
  if (group->state() == GroupState::kStable) {
    ClassicRebalancer::answer_sync(*group, member, ErrorCode::kNone, out);
    rebalancer_.restart_session(member, time);
  } else if (group->is_leader(member.id)) {
    assign(*group, question, time, out);
  }
}

ErrorCode ClassicProtocol::check_sync(Group& group, const SyncQuestion& question) {
  if (const ErrorCode error = group.check_member(question.claim); error != ErrorCode::kNone) return error;
  if (question.claim.generation != group.generation()) return ErrorCode::kIllegalGeneration;
  if (contradicts(question.protocol_type, group.protocol_type()) ||
      contradicts(question.protocol_name, group.protocol_name()))
    return ErrorCode::kInconsistentGroupProtocol;
  return group.state() == GroupState::kPreparingRebalance ? ErrorCode::kRebalanceInProgress : ErrorCode::kNone;
}

/// The leader has decided: the group is stable, and everybody who waits gets its part.
void ClassicProtocol::assign(Group& group, const SyncQuestion& question, GroupTime time, GroupOutcome& out) {
  const std::map<std::string_view, protocol::ByteView> by_member(question.assignments.begin(),
                                                                 question.assignments.end());
  for (GroupMember& member : group.members()) {
    const auto own = by_member.find(member.id);
    member.assignment.clear();
    if (own != by_member.end()) member.assignment.assign(own->second.begin(), own->second.end());
  }
  GroupRecord record = group.record();
  if (record.size_bytes() > settings_.decision_bytes_max) {
    for (GroupMember& member : group.members()) {
      if (!member.sync) continue;
      ClassicRebalancer::answer_sync(group, member, ErrorCode::kUnknownServerError, out);
      rebalancer_.restart_session(member, time);
    }
    return rebalancer_.start_rebalance(group, time, out);
  }
  out.records.push_back(std::move(record));
  group.enter(GroupState::kStable, time.wall);
  for (GroupMember& member : group.members()) {
    if (!member.sync) continue;
    ClassicRebalancer::answer_sync(group, member, ErrorCode::kNone, out);
    rebalancer_.restart_session(member, time);
  }
}

std::vector<ErrorCode> ClassicProtocol::leave(std::string_view group_id, const std::vector<Leaver>& leavers,
                                              GroupTime time, GroupOutcome& out) {
  std::vector<ErrorCode> errors(leavers.size(), ErrorCode::kUnknownMemberId);
  Group* const group = find(group_id);
  if (group == nullptr) return errors;
  bool members_left = false;
  bool pending_left = false;
  for (std::size_t i = 0; i < leavers.size(); ++i) {
    const Leaver& leaver = leavers[i];
    GroupMember* member = nullptr;
    if (!leaver.member_id.empty() && group->is_pending(leaver.member_id)) {
      group->remove_pending(leaver.member_id);
      errors[i] = ErrorCode::kNone;
      pending_left = true;
      continue;
    }
    if (leaver.member_id.empty()) {
      member = leaver.instance_id ? group->find_instance(*leaver.instance_id) : nullptr;
      errors[i] = member == nullptr ? ErrorCode::kUnknownMemberId : ErrorCode::kNone;
    } else {
      errors[i] = group->check_member({leaver.member_id, leaver.instance_id, -1});
      if (errors[i] == ErrorCode::kNone) member = group->find(leaver.member_id);
    }
    if (member == nullptr) continue;
    ClassicRebalancer::remove_member(*group, *member, ErrorCode::kUnknownMemberId, out);
    members_left = true;
  }
  const bool rests = group->state() == GroupState::kStable || group->state() == GroupState::kCompletingRebalance;
  if (members_left || (pending_left && !rests)) rebalancer_.after_removal(*group, time, out);
  return errors;
}

ErrorCode ClassicProtocol::heartbeat(std::string_view group_id, const MemberClaim& claim, GroupTime time) {
  Group* const group = find(group_id);
  if (group == nullptr) return ErrorCode::kUnknownMemberId;
  if (const ErrorCode error = group->check_member(claim); error != ErrorCode::kNone) return error;
  if (claim.generation != group->generation()) return ErrorCode::kIllegalGeneration;
  GroupMember& member = *group->find(claim.member_id);
  // While it waits for an answer its session does not run.
  if (!member.join && !member.sync) rebalancer_.restart_session(member, time);
  return group->state() == GroupState::kPreparingRebalance ? ErrorCode::kRebalanceInProgress : ErrorCode::kNone;
}

void ClassicProtocol::offsets_committed(const CommitQuestion& question, GroupTime time) {
  Group* const group = find(question.group_id);
  if (group == nullptr || question.transactional || group->check_commit(question) != ErrorCode::kNone) return;
  GroupMember* const member = group->find(question.claim.member_id);
  if (member != nullptr && !member->join && !member->sync) rebalancer_.restart_session(*member, time);
}

void ClassicProtocol::load(const std::string& group_id, protocol::ByteView value, GroupTime time, GroupOutcome& out) {
  auto group = Group::from_record(group_id, value);
  protocol::check(group.has_value(), "a record that was replayed can be read");
  for (GroupMember& member : (*group)->members()) rebalancer_.restart_session(member, time);
  if ((*group)->loaded_without_leader) rebalancer_.start_rebalance(**group, time, out);
  groups_.add(group_id, *std::move(group));
}

DescribedGroup ClassicProtocol::describe(std::string_view group_id) const {
  DescribedGroup described;
  const Group* const group = find(group_id);
  if (group == nullptr) {
    if (groups_.exists(group_id) && groups_.find(group_id) == nullptr) described.state = GroupState::kEmpty;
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

}  // namespace braid::broker

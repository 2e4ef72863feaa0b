// Classic members of a consumer group. JoinGroup reconciles the member like a heartbeat of the new protocol, SyncGroup
// delivers the result, and Heartbeat asks for another join when there is something to revoke or receive. Nobody leads.
#include <algorithm>

#include "broker/coordinator/groups/consumer_protocol.h"
#include "broker/coordinator/groups/embedded_protocol.h"
#include "broker/coordinator/groups/limits.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;

/// The classic members need a protocol in common, in case the group is downgraded.
bool shares_a_protocol(const ConsumerGroup& group, const JoinQuestion& request) {
  return std::ranges::any_of(request.protocols, [&](const JoinProtocol& offered) {
    return std::ranges::all_of(group.stored().members, [&](const auto& member) {
      const auto& classic = member.second.profile.classic;
      return !classic ||
             std::ranges::any_of(classic->protocols, [&](const auto& each) { return each.first == offered.name; });
    });
  });
}

ErrorCode check_mixed_join(ConsumerGroup& group, const JoinQuestion& request, const GroupSettings& settings) {
  if (!settings.allows_session(request.session_timeout)) return ErrorCode::kInvalidSessionTimeout;
  if (!settings.consumer.allows_upgrade && !settings.consumer.allows_downgrade)
    return ErrorCode::kInconsistentGroupProtocol;
  if (!group.has_room_for(request.member_id, request.instance_id)) return ErrorCode::kGroupMaxSizeReached;
  if (request.protocol_type != kConsumerProtocolType || request.protocols.size() > kMixedProtocolsMax ||
      !shares_a_protocol(group, request))
    return ErrorCode::kInconsistentGroupProtocol;
  std::size_t bytes = 0;
  for (const JoinProtocol& each : request.protocols) bytes += each.name.size() + each.metadata.size();
  if (2 * bytes > settings.decision_bytes_max) return ErrorCode::kUnknownServerError;  // the record repeats the topics
  if (request.instance_id && !request.member_id.empty())
    return group.roster().check_member(request.member_id, request.instance_id);
  const bool needs_id = request.member_id.empty() && !request.instance_id && request.member_id_required_first;
  return needs_id ? ErrorCode::kMemberIdRequired : ErrorCode::kNone;
}

ConsumerProfile joined_profile(ConsumerProfile profile, const JoinQuestion& request,
                               const EmbeddedSubscription& subscription) {
  if (request.instance_id) profile.instance_id = request.instance_id;
  if (subscription.rack_id) profile.rack_id = subscription.rack_id;
  profile.client_id = request.client_id;
  profile.client_host = request.client_host;
  profile.topics = subscription.topics;
  profile.pattern.clear();
  profile.rebalance_timeout = request.rebalance_timeout;
  ClassicProfile& classic = profile.classic.emplace();
  classic.session_timeout = request.session_timeout;
  for (const JoinProtocol& each : request.protocols)
    classic.protocols.emplace_back(each.name, protocol::Bytes(each.metadata.begin(), each.metadata.end()));
  return profile;
}

ErrorCode check_classic_claim(ConsumerGroup& group, const MemberClaim& claim) {
  if (const ErrorCode error = group.roster().check_member(claim.member_id, claim.instance_id);
      error != ErrorCode::kNone)
    return error;
  const ConsumerMember& member = *group.find(claim.member_id);
  if (!member.profile.classic) return ErrorCode::kUnknownMemberId;
  return member.current.epoch == claim.generation ? ErrorCode::kNone : ErrorCode::kIllegalGeneration;
}

}  // namespace

JoinAnswer ConsumerProtocol::join_mixed(ConsumerGroup& group, const JoinQuestion& request, GroupTime time,
                                        GroupOutcome& out) {
  const std::string id(request.member_id.empty() ? request.fresh_member_id : request.member_id);
  const ErrorCode error = check_mixed_join(group, request, settings_);
  if (error == ErrorCode::kMemberIdRequired) return {.error = error, .member_id = id};
  if (error != ErrorCode::kNone) return {.error = error};
  const auto subscription = decode_subscription(request.protocols.front().metadata, environment_);
  if (subscription.has_error()) return {.error = ErrorCode::kInconsistentGroupProtocol};

  const ConsumerStep step = step_of(time, out);
  const bool replaces = request.member_id.empty() && request.instance_id;
  ConsumerMember& member = group.admit(id, replaces ? request.instance_id : std::nullopt, step);
  group.update(member, joined_profile(member.profile, request, *subscription), nullptr, subscription->owned, step);
  group.start_rebalance_timeout(member, time.now);
  set_timer(group);
  JoinAnswer answer{.generation = member.current.epoch,
                    .protocol_type = std::string(kConsumerProtocolType),
                    .protocol_name = std::string(request.protocols.front().name),
                    .member_id = id};
  if (replaces) downgrade_if_classic(group, group.stored().epoch, time, out);
  if (const Group* const downgraded = groups_.find_as<Group>(request.group_id))
    answer.protocol_name = downgraded->protocol_name();
  return answer;
}

SyncAnswer ConsumerProtocol::sync_mixed(ConsumerGroup& group, const SyncQuestion& request, GroupTime time) {
  if (const ErrorCode error = check_classic_claim(group, request.claim); error != ErrorCode::kNone) return {error};
  ConsumerMember& member = *group.find(request.claim.member_id);
  const std::string& protocol_name = member.profile.classic->protocols.front().first;
  if (request.protocol_type.value_or(kConsumerProtocolType) != kConsumerProtocolType ||
      request.protocol_name.value_or(protocol_name) != protocol_name)
    return {ErrorCode::kInconsistentGroupProtocol};
  if (member.current.epoch != group.stored().target_epoch && member.current.state != ReconciliationState::kUnrevoked)
    return {ask_to_rejoin(group, member, time)};

  member.rebalance_due.reset();
  group.restart_session(member, time.now);
  return {ErrorCode::kNone, std::string(kConsumerProtocolType), protocol_name,
          encode_assignment(group_by_topic(member.current.assigned), *member.profile.classic, environment_)};
}

ErrorCode ConsumerProtocol::heartbeat_mixed(ConsumerGroup& group, const MemberClaim& claim, GroupTime time) {
  if (const ErrorCode error = check_classic_claim(group, claim); error != ErrorCode::kNone) return error;
  ConsumerMember& member = *group.find(claim.member_id);
  group.restart_session(member, time.now);
  // Only a join or a heartbeat of the new protocol computes a target.
  const bool must_compute =
      group.classic_member_count() == group.size() && (group.follow_environment() || group.target_is_due(time.wall));
  return must_compute || group.can_progress(member) ? ask_to_rejoin(group, member, time) : ErrorCode::kNone;
}

ErrorCode ConsumerProtocol::ask_to_rejoin(ConsumerGroup& group, ConsumerMember& member, GroupTime time) {
  if (!member.rebalance_due) group.start_rebalance_timeout(member, time.now);
  set_timer(group);
  return ErrorCode::kRebalanceInProgress;
}

/// Administrators remove members of either protocol this way.
std::vector<ErrorCode> ConsumerProtocol::leave_mixed(ConsumerGroup& group, const std::vector<Leaver>& leavers,
                                                     GroupTime time, GroupOutcome& out) {
  std::vector<ErrorCode> errors;
  std::set<std::string> member_ids;
  for (const Leaver& leaver : leavers) {
    const bool by_instance = leaver.member_id.empty() && leaver.instance_id;
    const ConsumerMember* const instance = by_instance ? group.roster().find_instance(*leaver.instance_id) : nullptr;
    const std::string_view id = instance != nullptr ? instance->id : leaver.member_id;
    errors.push_back(group.roster().check_member(id, leaver.instance_id));
    if (errors.back() == ErrorCode::kNone) member_ids.emplace(id);
  }
  remove_consumers(group, member_ids, time, out);
  return errors;
}

}  // namespace braid::broker

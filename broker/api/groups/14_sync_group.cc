// SyncGroup, key 14, versions 0-5: the leader says who gets what, and each member gets its part.
//
// - Followers are answered when the leader has assigned and that is durable; in a stable group at once.
// - INVALID_GROUP_ID, UNKNOWN_MEMBER_ID, ILLEGAL_GENERATION; REBALANCE_IN_PROGRESS: join again.
// - 3 instance ids: FENCED_INSTANCE_ID; 5 protocol type and name, which must be the group's:
//   INCONSISTENT_GROUP_PROTOCOL.
#include "broker/api/handlers.h"

#include <memory>
#include <utility>

#include "broker/api/groups/group_request.h"
#include "broker/api/later.h"
#include "protocol/messages/14_sync_group.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;
using protocol::SyncGroupRequest;
using protocol::SyncGroupResponse;

namespace sync_group_api {

constexpr std::int16_t kProtocolFrom = 5;

/// Before the coordinator is asked.
ErrorCode objection(const SyncGroupRequest& asked, std::int16_t version, const Permissions& permissions) {
  const bool named = asked.protocol_type.has_value() && asked.protocol_name.has_value();
  if (version >= kProtocolFrom && !named) return ErrorCode::kInconsistentGroupProtocol;
  if (!permissions.authorize(AclOperation::kRead, group_resource(asked.group_id)))
    return ErrorCode::kGroupAuthorizationFailed;
  return asked.group_id.empty() ? ErrorCode::kInvalidGroupId : ErrorCode::kNone;
}

void ask(Node& node, GroupLog& log, const SyncGroupRequest& asked, Ticket ticket) {
  SyncQuestion question;
  question.group_id = asked.group_id;
  question.claim = {asked.member_id, asked.group_instance_id, asked.generation_id};
  question.protocol_type = asked.protocol_type;
  question.protocol_name = asked.protocol_name;
  for (const auto& each : asked.assignments) question.assignments.emplace_back(each.member_id, each.assignment);
  GroupOutcome outcome;
  log.machine().sync(question, ticket, node.groups.time(), outcome);
  log.write(std::move(outcome));
}

boost::asio::awaitable<void> sync(Node& node, std::unique_ptr<KeptRequest<SyncGroupRequest>> request) {
  const SyncGroupRequest& asked = request->message;
  SyncGroupResponse response;
  response.error_code = objection(asked, request->head.version, request->client.permissions);
  if (response.error_code != ErrorCode::kNone) co_return request->reply(response);
  const GroupCoordinator::Access access = co_await node.groups.access(asked.group_id, node.groups.deadline());
  response.error_code = access.error;
  if (access.log == nullptr) co_return request->reply(response);
  const Ticket ticket = access.log->next_ticket();
  ask(node, *access.log, asked, ticket);
  const SyncAnswer answer = co_await access.log->sync_answer(ticket);
  response.error_code = co_await access.log->committed_by(node.groups.deadline());
  if (response.error_code != ErrorCode::kNone) co_return request->reply(response);
  response.error_code = answer.error;
  if (answer.protocol_type) response.protocol_type = *answer.protocol_type;
  if (answer.protocol_name) response.protocol_name = *answer.protocol_name;
  response.assignment = answer.assignment;
  request->reply(response);
}

}  // namespace sync_group_api
}  // namespace

protocol::Result<Answer> answer_sync_group(RequestContext& context) {
  return answer_later<SyncGroupRequest>(context, sync_group_api::sync);
}

}  // namespace braid::broker

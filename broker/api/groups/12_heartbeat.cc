// Heartbeat, key 12, versions 0-4: a member is still there.
//
// - INVALID_GROUP_ID, UNKNOWN_MEMBER_ID, ILLEGAL_GENERATION. REBALANCE_IN_PROGRESS asks the member to join again, and
//   keeps it nevertheless; while the group waits for its assignment the answer is without an error.
// - While the groups are read at a start there is no error, as in Kafka: each member's session begins when that is
// done.
// - 3 instance ids: FENCED_INSTANCE_ID.
// - Answered without a sync: a member that waits for a slow one would miss its next heartbeat. What is not durable yet
//   may show in it; a member acts on that as on what came true.
#include "broker/api/handlers.h"

#include <memory>

#include "broker/api/groups/group_request.h"
#include "broker/api/later.h"
#include "protocol/messages/12_heartbeat.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;
using protocol::HeartbeatRequest;
using protocol::HeartbeatResponse;

boost::asio::awaitable<void> beat(Node& node, std::unique_ptr<KeptRequest<HeartbeatRequest>> request) {
  const HeartbeatRequest& asked = request->message;
  HeartbeatResponse response;
  response.error_code = ErrorCode::kGroupAuthorizationFailed;
  if (!request->client.permissions.authorize(AclOperation::kRead, group_resource(asked.group_id)))
    co_return request->reply(response);
  response.error_code = ErrorCode::kInvalidGroupId;
  if (asked.group_id.empty()) co_return request->reply(response);
  const GroupCoordinator::Access access = co_await node.groups.access(asked.group_id, node.groups.deadline());
  response.error_code = access.error == ErrorCode::kCoordinatorLoadInProgress ? ErrorCode::kNone : access.error;
  if (access.log == nullptr) co_return request->reply(response);
  const MemberClaim claim{asked.member_id, asked.group_instance_id, asked.generation_id};
  response.error_code = access.log->machine().heartbeat(asked.group_id, claim, node.groups.time());
  if (response.error_code == ErrorCode::kRebalanceInProgress) access.log->write({});  // a timeout may have started
  request->reply(response);
}

}  // namespace

protocol::Result<Answer> answer_heartbeat(RequestContext& context) {
  return answer_later<HeartbeatRequest>(context, beat);
}

}  // namespace braid::broker

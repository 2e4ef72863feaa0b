// ShareGroupHeartbeat, key 76, version 1: a member of a share group joins, stays or leaves (KIP-932).
//
// - Epoch 0 joins and creates the group, -1 leaves. Null fields are unchanged. The response carries the assignment when
//   it changed or the request has the subscription, and is sent once the group's records are committed.
// - A partition is assigned once it has state in __share_group_state. The heartbeat that finds it missing creates it,
//   and waits for that briefly, so that it can assign it. A join is instead told to call again after
//   share.assignment.interval.ms, unless that is 0.
// - INVALID_REQUEST, GROUP_ID_NOT_FOUND, GROUP_MAX_SIZE_REACHED, UNKNOWN_MEMBER_ID, FENCED_MEMBER_EPOCH. Each
//   subscribed topic needs Describe.
#include "broker/api/handlers.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/api/groups/group_request.h"
#include "broker/api/later.h"
#include "broker/api/share/share_request.h"
#include "broker/config/value.h"
#include "broker/coordinator/consumer/limits.h"
#include "broker/share/delivery/limits.h"
#include "broker/share/members/state_lifecycle.h"
#include "protocol/messages/76_share_group_heartbeat.h"

namespace braid::broker {
namespace {
namespace share_group_heartbeat_api {

using protocol::ErrorCode;
using Message = protocol::ShareGroupHeartbeatRequest;
using Response = protocol::ShareGroupHeartbeatResponse;
using Request = KeptRequest<Message>;

ApiError validate(const Node& node, const Request& request) {
  const Message& message = request.message;
  const auto invalid = [](const char* defect) { return ApiError{ErrorCode::kInvalidRequest, defect}; };
  if (ApiError error = check_share_request(node, request.client, AclOperation::kRead, message.group_id); !error.ok())
    return error;
  if (trimmed(message.member_id).empty() || message.member_id.size() > kShareMemberIdBytesMax)
    return invalid("The member id must have 1 to 36 characters.");
  const auto topics = message.subscribed_topic_names.value_or(std::span<const std::string_view>());
  if (request.body.size() > node.groups.settings().decision_bytes_max || topics.size() > kSubscribedTopicsMax)
    return invalid("The request lists too many topics.");
  for (const std::string_view topic : topics)
    if (!request.client.permissions.authorize(AclOperation::kDescribe, topic_resource(topic)))
      return {ErrorCode::kTopicAuthorizationFailed};
  if (trimmed(message.group_id).empty()) return invalid("The group id is empty.");
  if (message.rack_id && trimmed(*message.rack_id).empty()) return invalid("The rack id is empty.");
  if (message.member_epoch < kLeaveEpoch) return invalid("The member epoch is below -1.");
  if (message.member_epoch == kJoinEpoch && topics.empty()) return invalid("A join needs topic names.");
  return {};
}

ConsumerHeartbeatResult apply(Node& node, GroupLog& log, const ConsumerHeartbeat& heartbeat) {
  if (heartbeat.epoch == kJoinEpoch && !log.admits_commit()) return {ErrorCode::kCoordinatorNotAvailable};
  GroupOutcome outcome;
  ConsumerHeartbeatResult result =
      share_heartbeat(log.machine().groups(), node.groups.environment(), heartbeat, node.groups.time(), outcome);
  log.write(std::move(outcome));
  return result;
}

boost::asio::awaitable<ConsumerHeartbeatResult> decide(Node& node, ConsumerHeartbeat heartbeat) {
  const GroupCoordinator::Access access = co_await node.groups.access(heartbeat.group_id, node.groups.deadline());
  ConsumerHeartbeatResult failure{access.error};
  if (access.log == nullptr) co_return failure;
  ConsumerHeartbeatResult result = apply(node, *access.log, heartbeat);

  const ShareGroup* const group = access.log->machine().groups().find_as<ShareGroup>(heartbeat.group_id);
  if (result.error == ErrorCode::kNone && result.epoch > kJoinEpoch && group->has_pending_calls()) {
    StateLifecycle lifecycle(node.share_coordinator, access.log, heartbeat.group_id,
                             node.clock.now() + kShareInitializeWaitMax);
    StateLifecycle::StartOffsets none;
    const ErrorCode error = co_await lifecycle.complete_pending(std::move(none));
    const auto pause = node.groups.environment().timing(heartbeat.group_id, "share").assignment_interval;
    if (heartbeat.epoch == kJoinEpoch && pause.count() > 0) {
      // Members that start together should share the backlog, so the first one calls again for its partitions.
      result.interval = std::min(result.interval, pause);
    } else if (error == ErrorCode::kNone && access.log->is_available()) {  // else a later heartbeat tries again
      heartbeat.epoch = result.epoch;
      ConsumerHeartbeatResult assigned = apply(node, *access.log, heartbeat);
      if (!assigned.assignment && assigned.error == ErrorCode::kNone)
        assigned.assignment = std::move(result.assignment);
      result = std::move(assigned);
    }
  }
  failure.error = co_await access.log->committed_by(node.groups.deadline());
  if (failure.error != ErrorCode::kNone) co_return failure;
  co_return result;
}

boost::asio::awaitable<void> serve(Node& node, std::unique_ptr<Request> request) {
  const Message& message = request->message;
  Response response;
  if (const ApiError error = validate(node, *request); !error.ok()) {
    error.write_to(response);
    co_return request->reply(response);
  }
  const std::string host = shown_host(request->client);
  ConsumerHeartbeat heartbeat{.group_id = message.group_id,
                              .member_id = message.member_id,
                              .epoch = message.member_epoch,
                              .rack_id = message.rack_id,
                              .topics = message.subscribed_topic_names,
                              .client_id = request->client_id,
                              .client_host = host};
  const ConsumerHeartbeatResult result = co_await decide(node, std::move(heartbeat));

  response.error_code = result.error;
  if (!result.message.empty()) response.error_message = result.message;
  if (result.error == ErrorCode::kNone) response.member_id = message.member_id;
  response.member_epoch = result.epoch;
  response.heartbeat_interval_ms = static_cast<std::int32_t>(result.interval.count());
  std::vector<Response::TopicPartitions> topics;
  if (result.assignment) {
    for (const auto& topic : *result.assignment) topics.push_back({topic.first, topic.second});
    response.assignment = Response::Assignment{topics};
  }
  request->reply(response);
}

}  // namespace share_group_heartbeat_api
}  // namespace

protocol::Result<Answer> answer_share_group_heartbeat(RequestContext& context) {
  return answer_later<protocol::ShareGroupHeartbeatRequest>(context, share_group_heartbeat_api::serve);
}

}  // namespace braid::broker

// DeleteShareGroupOffsets, key 92, version 0: deletes all state of a share group in some topics.
//
// - NON_EMPTY_GROUP, INVALID_GROUP_ID, GROUP_ID_NOT_FOUND.
// - Each topic needs Read. UNKNOWN_TOPIC_OR_PARTITION if it does not exist, or the group has no state in it.
#include "broker/api/handlers.h"

#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "broker/api/later.h"
#include "broker/api/share/share_request.h"
#include "broker/coordinator/groups/group_coordinator.h"
#include "broker/share/members/state_lifecycle.h"
#include "protocol/messages/92_delete_share_group_offsets.h"

namespace braid::broker {
namespace {
namespace delete_share_group_offsets_api {

using protocol::ErrorCode;
using Message = protocol::DeleteShareGroupOffsetsRequest;
using Response = protocol::DeleteShareGroupOffsetsResponse;
using Request = KeptRequest<Message>;

Response::Topic check_topic(const MetadataImage& image, const ShareGroup& group, const Permissions& permissions,
                            std::string_view name) {
  const auto failure = [&](ErrorCode error) { return Response::Topic{name, {}, error, offsets_error_message(error)}; };
  if (!permissions.authorize(AclOperation::kRead, topic_resource(name)))
    return failure(ErrorCode::kTopicAuthorizationFailed);
  const TopicImage* const topic = image.find(name);
  if (topic == nullptr) return failure(ErrorCode::kUnknownTopicOrPartition);
  if (group.has_state_of(topic->id)) return {name, topic->id};
  return {name, {}, ErrorCode::kUnknownTopicOrPartition, "The group has no offsets in this topic."};
}

boost::asio::awaitable<ErrorCode> remove(Node& node, const Request& request, std::vector<Response::Topic>& results) {
  const std::string_view group_id = request.message.group_id;
  if (const ApiError error = check_share_request(node, request.client, AclOperation::kDelete, group_id); !error.ok())
    co_return error.error;
  if (group_id.empty()) co_return ErrorCode::kInvalidGroupId;
  const protocol::Instant deadline = node.groups.deadline();
  const GroupCoordinator::Access access = co_await node.groups.access(group_id, deadline);
  if (access.log == nullptr) co_return access.error;
  const ShareGroup* const group = access.log->machine().groups().find_as<ShareGroup>(group_id);
  if (group == nullptr) co_return ErrorCode::kGroupIdNotFound;

  const auto image = node.metadata.image();
  std::set<protocol::Uuid> topics;
  for (const Message::Topic& named : request.message.topics) {
    results.push_back(check_topic(*image, *group, request.client.permissions, named.topic_name));
    if (results.back().error_code == ErrorCode::kNone) topics.insert(results.back().topic_id);
  }
  StateLifecycle lifecycle(node.share_coordinator, access.log, group_id, deadline);
  co_return co_await lifecycle.remove(std::move(topics));
}

boost::asio::awaitable<void> serve(Node& node, std::unique_ptr<Request> request) {
  std::vector<Response::Topic> results;
  Response response;
  response.error_code = co_await remove(node, *request, results);
  response.error_message = offsets_error_message(response.error_code);
  if (response.error_code == ErrorCode::kNone) response.responses = results;
  request->reply(response);
}

}  // namespace delete_share_group_offsets_api
}  // namespace

protocol::Result<Answer> answer_delete_share_group_offsets(RequestContext& context) {
  return answer_later<protocol::DeleteShareGroupOffsetsRequest>(context, delete_share_group_offsets_api::serve);
}

}  // namespace braid::broker

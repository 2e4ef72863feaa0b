// AlterShareGroupOffsets, key 91, version 0: sets start offsets of a share group, and forgets its delivery state there.
//
// - The group is created if the id is unused. NON_EMPTY_GROUP, INVALID_GROUP_ID, or GROUP_ID_NOT_FOUND for another
// type.
// - A negative start offset leaves the choice to share.auto.offset.reset again.
// - Each topic needs Read. UNKNOWN_TOPIC_OR_PARTITION for single partitions.
#include "broker/api/handlers.h"

#include <memory>
#include <utility>

#include "broker/api/later.h"
#include "broker/api/mapped.h"
#include "broker/api/share/share_request.h"
#include "broker/coordinator/groups/group_coordinator.h"
#include "broker/share/members/state_lifecycle.h"
#include "protocol/messages/91_alter_share_group_offsets.h"

namespace braid::broker {
namespace {
namespace alter_share_group_offsets_api {

using protocol::ErrorCode;
using Message = protocol::AlterShareGroupOffsetsRequest;
using Response = protocol::AlterShareGroupOffsetsResponse;
using Request = KeptRequest<Message>;

/// The results if the change succeeds. Valid partitions are added to `starts`.
std::span<const Response::Topic> check_partitions(const Node& node, Request& request,
                                                  StateLifecycle::StartOffsets& starts) {
  const auto image = node.metadata.image();
  return mapped(request.arena, request.message.topics, [&](const Message::Topic& named) {
    const bool allowed = request.client.permissions.authorize(AclOperation::kRead, topic_resource(named.topic_name));
    const TopicImage* const topic = image->find(named.topic_name);
    const auto partitions = mapped(request.arena, named.partitions, [&](const Message::Partition& partition) {
      const std::int32_t index = partition.partition_index;
      ErrorCode error = allowed ? ErrorCode::kUnknownTopicOrPartition : ErrorCode::kTopicAuthorizationFailed;
      if (allowed && topic != nullptr && index >= 0 && index < topic->partition_count) {
        error = ErrorCode::kNone;
        starts[{topic->id, index}] = partition.start_offset;
      }
      return Response::Partition{index, error, offsets_error_message(error)};
    });
    return Response::Topic{named.topic_name, allowed && topic != nullptr ? topic->id : protocol::Uuid{}, partitions};
  });
}

boost::asio::awaitable<ErrorCode> alter(Node& node, std::string_view group_id, StateLifecycle::StartOffsets starts) {
  const protocol::Instant deadline = node.groups.deadline();
  const GroupCoordinator::Access access = co_await node.groups.access(group_id, deadline);
  if (access.log == nullptr) co_return access.error;
  if (!access.log->admits_commit()) co_return ErrorCode::kCoordinatorNotAvailable;
  GroupOutcome outcome;
  ShareGroup::find_or_create(access.log->machine().groups(), group_id, node.groups.environment(), node.groups.time(),
                             outcome);
  access.log->write(std::move(outcome));
  const ErrorCode error = co_await access.log->available_by(deadline);
  if (error != ErrorCode::kNone) co_return error;
  StateLifecycle lifecycle(node.share_coordinator, access.log, group_id, deadline);
  co_return co_await lifecycle.reset(std::move(starts));
}

boost::asio::awaitable<void> serve(Node& node, std::unique_ptr<Request> request) {
  const std::string_view group_id = request->message.group_id;
  Response response;
  response.error_code = check_share_request(node, request->client, AclOperation::kRead, group_id).error;
  if (response.error_code == ErrorCode::kNone && group_id.empty()) response.error_code = ErrorCode::kInvalidGroupId;
  if (response.error_code == ErrorCode::kNone) {
    StateLifecycle::StartOffsets starts;
    const std::span<const Response::Topic> results = check_partitions(node, *request, starts);
    if (request->arena.exhausted()) co_return request->refuse_as_too_large();
    response.error_code = co_await alter(node, group_id, std::move(starts));
    if (response.error_code == ErrorCode::kNone) response.responses = results;
  }
  response.error_message = offsets_error_message(response.error_code);
  request->reply(response);
}

}  // namespace alter_share_group_offsets_api
}  // namespace

protocol::Result<Answer> answer_alter_share_group_offsets(RequestContext& context) {
  return answer_later<protocol::AlterShareGroupOffsetsRequest>(context, alter_share_group_offsets_api::serve);
}

}  // namespace braid::broker

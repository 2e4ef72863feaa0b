// ShareGroupDescribe, key 77, version 1: share groups with their members and assignments.
//
// - Each group has its own error: INVALID_GROUP_ID, or GROUP_ID_NOT_FOUND, also for a group of another type.
// - TOPIC_AUTHORIZATION_FAILED if the client may not describe a topic of an assignment.
#include "broker/api/handlers.h"

#include <algorithm>
#include <memory>
#include <vector>

#include "broker/api/denials.h"
#include "broker/api/later.h"
#include "broker/api/share/share_request.h"
#include "broker/coordinator/groups/group_coordinator.h"
#include "broker/coordinator/share/share_assignor.h"
#include "broker/coordinator/share/share_group.h"
#include "protocol/messages/77_share_group_describe.h"

namespace braid::broker {
namespace {
namespace share_group_describe_api {

using protocol::ErrorCode;
using Request = KeptRequest<protocol::ShareGroupDescribeRequest>;
using Response = protocol::ShareGroupDescribeResponse;
using Description = Response::DescribedGroup;

template <class Item>
std::span<const Item> copy_to(protocol::Arena& arena, const std::vector<Item>& items) {
  const std::span<Item> copies = arena.array<Item>(items.size());
  if (copies.size() == items.size()) std::ranges::copy(items, copies.begin());
  return copies;
}

/// Copies the group into the arena, because it can change while the response waits for the commit.
Description describe_group(const StoredShareGroup& group, const GroupEnvironment& environment, Request& request) {
  protocol::Arena& arena = request.arena;
  std::vector<Response::Member> members;
  for (const auto& [id, member] : group.members) {
    std::vector<Response::TopicPartitions> assignment;
    for (const auto& [topic_id, indexes] : group_by_topic(member.assigned)) {
      const auto topic = environment.find_topic(topic_id);
      if (!topic) continue;
      if (!request.client.permissions.authorize(AclOperation::kDescribe, topic_resource(topic->name)))
        return {ErrorCode::kTopicAuthorizationFailed, kTopicDenied};
      assignment.push_back({topic_id, arena.copy(topic->name), copy_to(arena, indexes)});
    }
    const ShareProfile& profile = member.profile;
    std::vector<std::string_view> names;
    for (const std::string& name : profile.topics) names.push_back(arena.copy(name));
    members.push_back({arena.copy(id),
                       profile.rack_id ? std::optional(arena.copy(*profile.rack_id)) : std::nullopt,
                       member.epoch,
                       arena.copy(profile.client_id),
                       arena.copy(profile.client_host),
                       copy_to(arena, names),
                       {copy_to(arena, assignment)}});
  }
  return {.group_state = name_of(members.empty() ? GroupState::kEmpty : GroupState::kStable),
          .group_epoch = group.epoch,
          .assignment_epoch = group.target_epoch,
          .assignor_name = kShareAssignorName,
          .members = copy_to(arena, members)};
}

boost::asio::awaitable<Description> describe(Node& node, Request& request, std::string_view id,
                                             protocol::Instant deadline) {
  Description description;
  description.error_code = check_share_request(node, request.client, AclOperation::kDescribe, id).code;
  if (description.error_code == ErrorCode::kNone && id.empty()) description.error_code = ErrorCode::kInvalidGroupId;
  if (description.error_code != ErrorCode::kNone) co_return description;
  const GroupCoordinator::Access access = co_await node.groups.access(id, deadline);
  if (access.log == nullptr) co_return Description{access.error};

  const GroupTable& groups = access.log->machine().groups();
  if (const ShareGroup* const group = groups.find_as<ShareGroup>(id)) {
    description = describe_group(group->stored(), node.groups.environment(), request);
  } else {
    description = {ErrorCode::kGroupIdNotFound, request.arena.copy(groups.why_not_found(id, GroupType::kShare))};
  }
  if (request.message.include_authorized_operations && description.error_code == ErrorCode::kNone)
    description.authorized_operations = request.client.permissions.operations(group_resource(id));
  const ErrorCode error = co_await access.log->committed_by(deadline);
  if (error != ErrorCode::kNone) co_return Description{error};
  co_return description;
}

boost::asio::awaitable<void> serve(Node& node, std::unique_ptr<Request> request) {
  const protocol::Instant deadline = node.groups.deadline();
  std::vector<Description> descriptions;
  for (const std::string_view id : request->message.group_ids) {
    if (request->arena.exhausted()) break;
    Description description = co_await describe(node, *request, id, deadline);
    description.group_id = id;
    descriptions.push_back(description);
  }
  Response response;
  response.groups = descriptions;
  request->reply(response);
}

}  // namespace share_group_describe_api
}  // namespace

protocol::Result<Answer> answer_share_group_describe(RequestContext& context) {
  return answer_later<protocol::ShareGroupDescribeRequest>(context, share_group_describe_api::serve);
}

}  // namespace braid::broker

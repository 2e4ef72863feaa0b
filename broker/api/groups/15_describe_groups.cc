// DescribeGroups, key 15, versions 0-6: groups with their members.
//
// - Each group for itself. One that nobody knows is Dead without an error, from 6 on with GROUP_ID_NOT_FOUND and a
//   message (KIP-1043). The chosen protocol and what members said about it are told of a stable group only; what they
//   were assigned until they get something else.
// - 3 authorised operations, where there is no error; 4 instance ids.
#include "broker/api/handlers.h"

#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/api/groups/group_request.h"
#include "broker/api/later.h"
#include "broker/api/piecewise_response.h"
#include "broker/config/excerpt.h"
#include "protocol/messages/15_describe_groups.h"

namespace braid::broker {
namespace {

using protocol::DescribeGroupsRequest;
using protocol::DescribeGroupsResponse;
using protocol::ErrorCode;

namespace describe_groups_api {

using Told = DescribeGroupsResponse::DescribedGroup;
using ToldMember = DescribeGroupsResponse::DescribedGroupMember;

constexpr std::int16_t kNotFoundFrom = 6;

/// `group` and `members` live as long as the answer.
void tell(const DescribedGroup& group, std::vector<ToldMember>& members, Told& told) {
  told.group_state = name_of(group.state);
  told.protocol_type = group.protocol_type;
  told.protocol_data = group.protocol_name;
  for (const DescribedMember& each : group.members) {
    ToldMember& member = members.emplace_back();
    member.member_id = each.member_id;
    if (each.instance_id) member.group_instance_id = *each.instance_id;
    member.client_id = each.client_id;
    member.client_host = each.client_host;
    member.member_metadata = each.metadata;
    member.member_assignment = each.assignment;
  }
  told.members = members;
}

/// Returns false if the response has become too large.
boost::asio::awaitable<bool> add_group(Node& node, const KeptRequest<DescribeGroupsRequest>& request,
                                       std::string_view id, protocol::Instant deadline, PiecewiseResponse& response) {
  const Permissions& permissions = request.client.permissions;
  GroupCoordinator::Access access;
  access.error = ErrorCode::kGroupAuthorizationFailed;
  if (permissions.authorize(AclOperation::kDescribe, group_resource(id)))
    access = co_await node.groups.access(id, deadline);
  Told told;
  told.group_id = id;
  told.error_code = access.error;
  DescribedGroup group;
  std::vector<ToldMember> members;
  std::string message;
  if (access.log != nullptr) {
    group = access.log->machine().describe(id);
    const bool exists = access.log->machine().groups().exists(id);
    told.error_code = co_await access.log->committed_by(deadline);
    if (told.error_code == ErrorCode::kNone) tell(group, members, told);
    if (told.error_code == ErrorCode::kNone && group.state == GroupState::kDead &&
        request.head.version >= kNotFoundFrom) {
      message = "Group " + excerpt(id) + (exists ? " is not a classic group." : " not found.");
      told.error_code = ErrorCode::kGroupIdNotFound;
      told.error_message = message;
    }
    if (request.message.include_authorized_operations && told.error_code == ErrorCode::kNone)
      told.authorized_operations = permissions.operations(group_resource(id));
  }
  auto adding = response.add(DescribeGroupsResponse{.groups = {&told, 1}});
  co_return co_await std::move(adding);
}

boost::asio::awaitable<void> describe(Node& node, std::unique_ptr<KeptRequest<DescribeGroupsRequest>> request) {
  PiecewiseResponse response(node, request->head, DescribeGroupsResponse(), request->message.groups.size());
  const protocol::Instant deadline = node.groups.deadline();
  for (const std::string_view id : request->message.groups) {
    const bool fits = co_await add_group(node, *request, id, deadline, response);
    if (!fits) co_return request->refuse_as_too_large();
  }
  request->promise.complete(std::move(response).finish());
}

}  // namespace describe_groups_api
}  // namespace

protocol::Result<Answer> answer_describe_groups(RequestContext& context) {
  return answer_later<DescribeGroupsRequest>(context, describe_groups_api::describe);
}

}  // namespace braid::broker

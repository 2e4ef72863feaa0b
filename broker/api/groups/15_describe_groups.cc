// DescribeGroups, key 15, versions 0-6: groups with their members.
//
// - Each group for itself. One that nobody knows is Dead without an error, from 6 on with GROUP_ID_NOT_FOUND and a
//   message (KIP-1043). The chosen protocol and what members said about it are told of a stable group only; what they
//   were assigned until they get something else.
// - 3 authorised operations, where there is no error; 4 instance ids.
#include "broker/api/handlers.h"

#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "broker/api/groups/group_request.h"
#include "broker/api/later.h"
#include "broker/api/limits.h"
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

/// The memory that describing `group` takes: its copy, and the same bytes again in the encoded response.
std::size_t memory_bytes_of(const DescribedGroup& group) {
  std::size_t bytes = sizeof group + group.protocol_type.size() + group.protocol_name.size();
  for (const DescribedMember& member : group.members) {
    bytes += sizeof member + member.member_id.size() + member.client_id.size() + member.metadata.size() +
             member.assignment.size();
    if (member.instance_id) bytes += member.instance_id->size();
  }
  return 2 * bytes;
}

boost::asio::awaitable<void> describe(Node& node, std::unique_ptr<KeptRequest<DescribeGroupsRequest>> request) {
  const DescribeGroupsRequest& asked = request->message;
  std::vector<Told> all;
  std::deque<DescribedGroup> groups;
  std::deque<std::vector<ToldMember>> members;
  const protocol::Instant deadline = node.groups.deadline();
  std::size_t memory_bytes = 0;
  for (const std::string_view id : asked.groups) {
    Told& told = all.emplace_back();
    told.group_id = id;
    told.error_code = ErrorCode::kGroupAuthorizationFailed;
    if (!request->client.permissions.authorize(AclOperation::kDescribe, group_resource(id))) continue;
    const GroupCoordinator::Access access = co_await node.groups.access(id, deadline);
    told.error_code = access.error;
    if (access.log == nullptr) continue;
    const DescribedGroup& group = groups.emplace_back(access.log->machine().describe(id));
    const bool exists = access.log->machine().groups().exists(id);
    memory_bytes += memory_bytes_of(group);
    if (memory_bytes > kAdminResponseMemoryBytesMax) co_return request->refuse_as_too_large();
    told.error_code = co_await access.log->committed_by(deadline);
    if (told.error_code != ErrorCode::kNone) continue;
    tell(group, members.emplace_back(), told);
    if (group.state == GroupState::kDead && request->head.version >= kNotFoundFrom) {
      told.error_code = ErrorCode::kGroupIdNotFound;
      told.error_message =
          request->arena.copy("Group " + excerpt(id) + (exists ? " is not a classic group." : " not found."));
    }
    if (asked.include_authorized_operations && told.error_code == ErrorCode::kNone)
      told.authorized_operations = request->client.permissions.operations(group_resource(id));
  }
  DescribeGroupsResponse response;
  response.groups = all;
  request->reply(response);
}

}  // namespace describe_groups_api
}  // namespace

protocol::Result<Answer> answer_describe_groups(RequestContext& context) {
  return answer_later<DescribeGroupsRequest>(context, describe_groups_api::describe);
}

}  // namespace braid::broker

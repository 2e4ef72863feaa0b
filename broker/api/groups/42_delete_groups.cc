// DeleteGroups, key 42, versions 0-3: groups without members go, with all that they have committed.
//
// - Each group for itself, one named twice once: NON_EMPTY_GROUP while it has members or they are joining,
//   GROUP_ID_NOT_FOUND. Answered when it is durable. 3 an error message, which says no more than the code.
#include "broker/api/handlers.h"

#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/api/groups/group_request.h"
#include "broker/api/later.h"
#include "broker/runtime/request_hash.h"
#include "broker/share/members/state_lifecycle.h"
#include "protocol/messages/42_delete_groups.h"

namespace braid::broker {
namespace {

using protocol::DeleteGroupsRequest;
using protocol::DeleteGroupsResponse;
using protocol::ErrorCode;

namespace delete_groups_api {

boost::asio::awaitable<void> remove(Node& node, std::unique_ptr<KeptRequest<DeleteGroupsRequest>> request) {
  std::vector<DeleteGroupsResponse::DeletableGroupResult> results;
  RequestSet<std::string_view> seen;
  const protocol::Instant deadline = node.groups.deadline();
  for (const std::string_view id : request->message.groups_names) {
    if (!seen.insert(id).second) continue;
    auto& result = results.emplace_back();
    result.group_id = id;
    result.error_code = ErrorCode::kGroupAuthorizationFailed;
    if (!request->client.permissions.authorize(AclOperation::kDelete, group_resource(id))) continue;
    const GroupCoordinator::Access access = co_await node.groups.access(id, deadline);
    result.error_code = access.error;
    if (access.log == nullptr) continue;
    if (access.log->machine().groups().find_as<ShareGroup>(id) != nullptr) {
      StateLifecycle lifecycle(node.share_coordinator, access.log, id, deadline);
      result.error_code = co_await lifecycle.remove_all();
      if (result.error_code == ErrorCode::kNone) result.error_code = co_await access.log->available_by(deadline);
      if (result.error_code != ErrorCode::kNone) continue;
    }
    GroupOutcome outcome;
    result.error_code = access.log->machine().remove_group(id, outcome);
    access.log->write(std::move(outcome));
    const ErrorCode error = co_await access.log->committed_by(deadline);
    if (error != ErrorCode::kNone) result.error_code = error;
  }
  DeleteGroupsResponse response;
  response.results = results;
  request->reply(response);
}

}  // namespace delete_groups_api
}  // namespace

protocol::Result<Answer> answer_delete_groups(RequestContext& context) {
  return answer_later<DeleteGroupsRequest>(context, delete_groups_api::remove);
}

}  // namespace braid::broker

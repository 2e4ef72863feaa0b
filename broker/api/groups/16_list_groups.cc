// ListGroups, key 16, versions 0-5: the groups that this broker coordinates, also those that have only offsets.
//
// - COORDINATOR_LOAD_IN_PROGRESS while some are still being read at a start.
// - 4 the state, and a filter by states; 5 the type, classic or consumer, and a filter by types. Case does not
//   matter, nor do blanks around a state; an empty filter takes all, and a word that is none takes nothing.
#include "broker/api/handlers.h"

#include <algorithm>
#include <cctype>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <utility>
#include <vector>

#include "broker/api/groups/group_request.h"
#include "broker/api/later.h"
#include "broker/config/value.h"
#include "broker/runtime/pacer.h"
#include "protocol/messages/16_list_groups.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;
using protocol::ListGroupsRequest;
using protocol::ListGroupsResponse;

bool same_word(std::string_view left, std::string_view right) {
  return std::ranges::equal(left, right,
                            [](unsigned char a, unsigned char b) { return std::tolower(a) == std::tolower(b); });
}

/// `read` takes a word of the filter out of what was sent.
template <class Read = std::identity>
bool takes(std::span<const std::string_view> filter, std::string_view word, Read read = {}) {
  return filter.empty() ||
         std::ranges::any_of(filter, [&](std::string_view each) { return same_word(each, word); }, read);
}

boost::asio::awaitable<void> list(Node& node, std::unique_ptr<KeptRequest<ListGroupsRequest>> request) {
  const ListGroupsRequest& asked = request->message;
  const Permissions& permissions = request->client.permissions;
  const bool sees_all = permissions.allows(AclOperation::kDescribe, kClusterResource);
  ListGroupsResponse response;
  std::vector<std::vector<ListedGroup>> listed;  // by log; `told` points into the groups
  std::vector<ListGroupsResponse::ListedGroup> told;
  std::map<std::pair<GroupState, GroupType>, bool> wanted;  // the filters may be long, so they are read once
  Pacer pacer;
  const protocol::Instant deadline = node.groups.deadline();
  const auto logs = node.groups.logs();
  for (const auto& each : logs) {
    GroupLog& log = *each;
    if (!log.is_loaded()) {
      response.error_code = ErrorCode::kCoordinatorLoadInProgress;
      continue;
    }
    const std::vector<ListedGroup>& some = listed.emplace_back(log.machine().groups().list());
    const ErrorCode error = co_await log.committed_by(deadline);
    if (error != ErrorCode::kNone) {
      // Clients do not retry this request after NOT_COORDINATOR.
      response.error_code = error == ErrorCode::kNotCoordinator ? ErrorCode::kCoordinatorNotAvailable : error;
      continue;
    }
    for (const ListedGroup& group : some) {
      if (pacer.due()) co_await pacer.yield();
      if (!sees_all && !permissions.allows(AclOperation::kDescribe, group_resource(group.group_id))) continue;
      const auto [match, is_new] = wanted.try_emplace({group.state, group.type});
      if (is_new)
        match->second =
            takes(asked.states_filter, name_of(group.state), trimmed) && takes(asked.types_filter, name_of(group.type));
      if (match->second)
        told.push_back({group.group_id, group.protocol_type, name_of(group.state), name_of(group.type)});
    }
  }
  response.groups = told;
  request->reply(response);
}

}  // namespace

protocol::Result<Answer> answer_list_groups(RequestContext& context) {
  return answer_later<ListGroupsRequest>(context, list);
}

}  // namespace braid::broker

#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/api/groups/group_request.h"
#include "broker/api/later.h"
#include "broker/api/piecewise_response.h"

/// The handling that ConsumerGroupDescribe, ShareGroupDescribe and StreamsGroupDescribe share. `Api` has:
///
/// - Message, Response and kType.
/// - refusal(node): the result for every group while the protocol is disabled.
/// - describe(node, request, machine, id): nothing if there is no such group of this type. It must copy everything into
///   the request's arena, because the group can change while the response waits for the commit.
namespace braid::broker {

template <class Api, class Description = typename Api::Response::DescribedGroup>
boost::asio::awaitable<Description> describe_typed_group(Node& node, KeptRequest<typename Api::Message>& request,
                                                         std::string_view id, protocol::Instant deadline) {
  using protocol::ErrorCode;
  const Permissions& permissions = request.client.permissions;
  if (const std::optional<Description> refusal = Api::refusal(node)) co_return *refusal;
  if (!permissions.authorize(AclOperation::kDescribe, group_resource(id)))
    co_return Description{ErrorCode::kGroupAuthorizationFailed};
  if (id.empty()) co_return Description{ErrorCode::kInvalidGroupId};
  const GroupCoordinator::Access access = co_await node.groups.access(id, deadline);
  if (access.log == nullptr) co_return Description{access.error};

  Description description{ErrorCode::kGroupIdNotFound};
  if (const std::optional<Description> found = Api::describe(node, request, access.log->machine(), id)) {
    description = *found;
  } else {
    description.error_message = request.arena.copy(access.log->machine().groups().why_not_found(id, Api::kType));
  }
  if (request.message.include_authorized_operations && description.error_code == ErrorCode::kNone)
    description.authorized_operations = permissions.operations(group_resource(id));
  const ErrorCode error = co_await access.log->committed_by(deadline);
  if (error != ErrorCode::kNone) co_return Description{error};
  co_return description;
}

template <class Api>
boost::asio::awaitable<void> serve_describe_request(Node& node,
                                                    std::unique_ptr<KeptRequest<typename Api::Message>> request) {
  using Response = typename Api::Response;
  using Description = typename Response::DescribedGroup;
  // The arena is reused for each group, and the list of ids is in it.
  const std::vector<std::string_view> ids(request->message.group_ids.begin(), request->message.group_ids.end());
  request->message.group_ids = ids;
  PiecewiseResponse response(node, request->head, Response(), ids.size());
  const protocol::Instant deadline = node.groups.deadline();
  for (const std::string_view id : ids) {
    Description group = co_await describe_typed_group<Api>(node, *request, id, deadline);
    if (request->arena.exhausted()) co_return request->refuse_as_too_large();
    group.group_id = id;
    auto adding = response.add(Response{.groups = {&group, 1}});
    request->arena.reset();
    const bool fits = co_await std::move(adding);
    if (!fits) co_return request->refuse_as_too_large();
  }
  request->promise.complete(std::move(response).finish());
}

}  // namespace braid::broker

// ConsumerGroupDescribe, key 69, versions 0-1: consumer groups with their epochs, members and assignments (KIP-848).
//
// - Each group has its own result. INVALID_GROUP_ID; GROUP_ID_NOT_FOUND, also for a classic group, which clients then
//   describe with DescribeGroups; TOPIC_AUTHORIZATION_FAILED unless the client may describe every assigned topic.
// - A member's assignment includes the partitions that it has yet to revoke.
// - 1 tells classic members from those of the consumer protocol.
#include "broker/api/handlers.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <type_traits>

#include "broker/api/denials.h"
#include "broker/api/groups/group_request.h"
#include "broker/api/later.h"
#include "broker/metadata/features.h"
#include "protocol/messages/69_consumer_group_describe.h"

namespace braid::broker {
namespace {
namespace consumer_group_describe_api {

using protocol::ErrorCode;
using Request = KeptRequest<protocol::ConsumerGroupDescribeRequest>;
using Response = protocol::ConsumerGroupDescribeResponse;
using Description = Response::DescribedGroup;

/// Copies one group into the arena, because it can change while the response waits for the commit.
class Describer {
 public:
  Describer(const GroupEnvironment& environment, const Permissions& permissions, protocol::Arena& arena)
      : environment_(environment), permissions_(permissions), arena_(arena) {}

  Description describe(const ConsumerGroup& group) {
    const auto members = copy_each(group.stored().members, [this](const auto& each) { return member_of(each.second); });
    if (denied_) return {ErrorCode::kTopicAuthorizationFailed, kTopicDenied};
    return {.group_state = name_of(state_of(group)),
            .group_epoch = group.stored().epoch,
            .assignment_epoch = group.stored().target_epoch,
            .assignor_name = group.assignor().name,
            .members = members};
  }

 private:
  template <class Range, class Copy, class Element = std::invoke_result_t<Copy, const typename Range::value_type&>>
  std::span<const Element> copy_each(const Range& range, Copy copy) {
    const std::span<Element> copies = arena_.array<Element>(range.size());
    if (copies.size() == range.size()) std::ranges::transform(range, copies.begin(), copy);
    return copies;
  }

  std::optional<std::string_view> copy_optional(const std::optional<std::string>& text) {
    return text ? std::optional(arena_.copy(*text)) : std::nullopt;
  }

  Response::Member member_of(const ConsumerMember& member) {
    constexpr std::int8_t kClassic = 0;
    constexpr std::int8_t kConsumer = 1;
    const ConsumerProfile& profile = member.profile;
    AssignmentEpochs held = member.current.assigned;
    held.insert(member.current.revoking.begin(), member.current.revoking.end());
    return {.member_id = arena_.copy(member.id),
            .instance_id = copy_optional(profile.instance_id),
            .rack_id = copy_optional(profile.rack_id),
            .member_epoch = member.current.epoch,
            .client_id = arena_.copy(profile.client_id),
            .client_host = arena_.copy(profile.client_host),
            .subscribed_topic_names = copy_each(profile.topics, [this](const auto& name) { return arena_.copy(name); }),
            .subscribed_topic_regex = arena_.copy(profile.pattern),
            .assignment = assignment_of(group_by_topic(held)),
            .target_assignment = assignment_of(group_by_topic(member.target)),
            .member_type = profile.classic ? kClassic : kConsumer};
  }

  Response::Assignment assignment_of(PartitionsByTopic topics) {
    std::erase_if(topics, [this](const auto& topic) { return !environment_.find_topic(topic.first); });
    return {copy_each(topics, [this](const auto& topic) {
      const std::string_view name = environment_.find_topic(topic.first)->name;
      denied_ = denied_ || !permissions_.authorize(AclOperation::kDescribe, topic_resource(name));
      return Response::TopicPartitions{topic.first, arena_.copy(name),
                                       copy_each(topic.second, [](std::int32_t index) { return index; })};
    })};
  }

  const GroupEnvironment& environment_;
  const Permissions& permissions_;
  protocol::Arena& arena_;
  bool denied_ = false;
};

boost::asio::awaitable<Description> describe(Node& node, Request& request, std::string_view id,
                                             protocol::Instant deadline) {
  const Permissions& permissions = request.client.permissions;
  if (!node.groups.settings().consumer.enabled || finalized_level(*node.metadata.image(), KafkaFeature::kGroup) == 0)
    co_return Description{ErrorCode::kUnsupportedVersion};
  if (!permissions.authorize(AclOperation::kDescribe, group_resource(id)))
    co_return Description{ErrorCode::kGroupAuthorizationFailed};
  if (id.empty()) co_return Description{ErrorCode::kInvalidGroupId};
  const GroupCoordinator::Access access = co_await node.groups.access(id, deadline);
  if (access.log == nullptr) co_return Description{access.error};

  Description description{ErrorCode::kGroupIdNotFound};
  if (const ConsumerGroup* const group = access.log->machine().find_consumer_group(id)) {
    description = Describer(node.groups.environment(), permissions, request.arena).describe(*group);
  } else {
    description.error_message =
        request.arena.copy(access.log->machine().groups().why_not_found(id, GroupType::kConsumer));
  }
  if (request.message.include_authorized_operations && description.error_code == ErrorCode::kNone)
    description.authorized_operations = permissions.operations(group_resource(id));
  const ErrorCode error = co_await access.log->committed_by(deadline);
  co_return error == ErrorCode::kNone ? description : Description{error};
}

boost::asio::awaitable<void> serve(Node& node, std::unique_ptr<Request> request) {
  const std::span<const std::string_view> ids = request->message.group_ids;
  const std::span<Description> groups = request->arena.array<Description>(ids.size());
  const protocol::Instant deadline = node.groups.deadline();
  for (std::size_t i = 0; i < groups.size() && !request->arena.exhausted(); ++i) {
    groups[i] = co_await describe(node, *request, ids[i], deadline);
    groups[i].group_id = ids[i];
  }
  request->reply(Response{.groups = groups});
}

}  // namespace consumer_group_describe_api
}  // namespace

protocol::Result<Answer> answer_consumer_group_describe(RequestContext& context) {
  return answer_later<protocol::ConsumerGroupDescribeRequest>(context, consumer_group_describe_api::serve);
}

}  // namespace braid::broker

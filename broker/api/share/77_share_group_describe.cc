// ShareGroupDescribe, key 77, version 1: share groups with their members and assignments.
//
// - Each group has its own error: INVALID_GROUP_ID, or GROUP_ID_NOT_FOUND, also for a group of another type.
// - TOPIC_AUTHORIZATION_FAILED if the client may not describe a topic of an assignment.
#include "broker/api/handlers.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "broker/api/denials.h"
#include "broker/api/groups/describe_request.h"
#include "broker/api/later.h"
#include "broker/coordinator/groups/group_coordinator.h"
#include "broker/metadata/features.h"
#include "broker/share/members/share_assignor.h"
#include "broker/share/members/share_group.h"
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

struct Api {
  using Message = protocol::ShareGroupDescribeRequest;
  using Response = protocol::ShareGroupDescribeResponse;
  static constexpr GroupType kType = GroupType::kShare;

  static std::optional<Description> refusal(const Node& node) {
    if (finalized_level(*node.metadata.image(), KafkaFeature::kShare) > 0) return std::nullopt;
    return Description{ErrorCode::kUnsupportedVersion};
  }

  static std::optional<Description> describe(const Node& node, Request& request, GroupMachine& machine,
                                             std::string_view id) {
    const ShareGroup* const group = machine.groups().find_as<ShareGroup>(id);
    if (group == nullptr) return std::nullopt;
    return describe_group(group->stored(), node.groups.environment(), request);
  }
};

}  // namespace share_group_describe_api
}  // namespace

protocol::Result<Answer> answer_share_group_describe(RequestContext& context) {
  return answer_later<protocol::ShareGroupDescribeRequest>(context,
                                                           serve_describe_request<share_group_describe_api::Api>);
}

}  // namespace braid::broker

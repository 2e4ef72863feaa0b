// ConsumerGroupHeartbeat, key 68, versions 0-1: the only request of a consumer group's member (KIP-848).
//
// - Epoch 0 joins, -1 leaves, and -2 leaves as a static member that will return. Null fields are unchanged. The
//   response carries the assignment when it changed, and is sent once the group's records are committed.
// - Joining creates the group, or upgrades a classic one; GROUP_ID_NOT_FOUND if that is not possible.
// - INVALID_REQUEST, UNSUPPORTED_ASSIGNOR, GROUP_MAX_SIZE_REACHED, UNKNOWN_MEMBER_ID, FENCED_MEMBER_EPOCH,
//   FENCED_INSTANCE_ID, UNRELEASED_INSTANCE_ID. Each subscribed topic needs Describe.
// - 1: the client chooses its member id (KIP-1082), and may subscribe by a regular expression, which selects only
//   topics that it may describe: INVALID_REGULAR_EXPRESSION.
#include "broker/api/handlers.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "broker/api/groups/group_request.h"
#include "broker/api/later.h"
#include "broker/config/value.h"
#include "broker/coordinator/consumer/limits.h"
#include "broker/metadata/features.h"
#include "broker/metadata/security_image.h"
#include "broker/runtime/random_uuid.h"
#include "broker/security/acl/authorizer.h"
#include "protocol/messages/68_consumer_group_heartbeat.h"

namespace braid::broker {
namespace {
namespace consumer_group_heartbeat_api {

using protocol::ErrorCode;
using Message = protocol::ConsumerGroupHeartbeatRequest;
using Response = protocol::ConsumerGroupHeartbeatResponse;
using Request = KeptRequest<Message>;

constexpr std::int16_t kClientChoosesIdFrom = 1;
constexpr std::int32_t kUnchangedTimeout = -1;

bool is_blank(std::optional<std::string_view> text) { return text && trimmed(*text).empty(); }

/// Why the request is invalid, or nothing.
std::string_view defect_of(const Message& message, std::int16_t version) {
  const std::int32_t epoch = message.member_epoch;
  const bool needs_id = version >= kClientChoosesIdFrom || epoch > kJoinEpoch || epoch == kLeaveEpoch;
  if (needs_id && is_blank(message.member_id)) return "The member id is empty.";
  if (is_blank(message.group_id)) return "The group id is empty.";
  if (is_blank(message.instance_id)) return "The instance id is empty.";
  if (is_blank(message.rack_id)) return "The rack id is empty.";
  if (epoch < kStaticLeaveEpoch) return "The member epoch is below -2.";
  if (epoch == kStaticLeaveEpoch && !message.instance_id) return "Member epoch -2 needs an instance id.";
  if (epoch != kJoinEpoch) return {};
  if (message.rebalance_timeout_ms == kUnchangedTimeout) return "A join needs a rebalance timeout.";
  if (!message.topic_partitions || !message.topic_partitions->empty())
    return "A join needs an empty list of owned partitions.";
  if (!message.subscribed_topic_names && !message.subscribed_topic_regex)
    return "A join needs topic names or a regular expression.";
  return {};
}

bool is_too_large(const Request& request, const GroupSettings& settings) {
  const Message& message = request.message;
  std::size_t owned_count = 0;
  if (message.topic_partitions)
    for (const auto& topic : *message.topic_partitions) owned_count += topic.partitions.size();
  return request.body.size() > settings.decision_bytes_max || owned_count > kOwnedPartitionsMax ||
         (message.subscribed_topic_names && message.subscribed_topic_names->size() > kSubscribedTopicsMax);
}

/// The checks that need no group.
ConsumerHeartbeatResult validate(const Request& request, const GroupSettings& settings, const MetadataImage& image) {
  const Message& message = request.message;
  const Permissions& permissions = request.client.permissions;
  if (!settings.consumer.enabled)
    return {ErrorCode::kUnsupportedVersion, "group.coordinator.rebalance.protocols does not include consumer."};
  if (finalized_level(image, KafkaFeature::kGroup) == 0)
    return {ErrorCode::kUnsupportedVersion, "The consumer protocol is disabled, because group.version is 0."};
  if (!permissions.authorize(AclOperation::kRead, group_resource(message.group_id)))
    return {ErrorCode::kGroupAuthorizationFailed};
  if (is_too_large(request, settings))
    return {ErrorCode::kInvalidRequest, "The request lists too many topics or partitions."};
  for (const std::string_view topic : message.subscribed_topic_names.value_or(std::span<const std::string_view>()))
    if (!permissions.authorize(AclOperation::kDescribe, topic_resource(topic)))
      return {ErrorCode::kTopicAuthorizationFailed};
  if (const std::string_view defect = defect_of(message, request.head.version); !defect.empty())
    return {ErrorCode::kInvalidRequest, std::string(defect)};

  const std::vector<Assignor>& assignors = settings.consumer.assignors;
  if (!message.server_assignor || std::ranges::count(assignors, *message.server_assignor, &Assignor::name) > 0)
    return {};
  std::string choices = "Unknown assignor. The broker has:";
  for (const Assignor& assignor : assignors) choices.append(" ").append(assignor.name);
  return {ErrorCode::kUnsupportedAssignor, std::move(choices)};
}

ConsumerHeartbeat heartbeat_of(Request& request) {
  const Message& message = request.message;
  ConsumerHeartbeat heartbeat{.group_id = message.group_id,
                              .member_id = message.member_id,
                              .epoch = message.member_epoch,
                              .instance_id = message.instance_id,
                              .rack_id = message.rack_id,
                              .topics = message.subscribed_topic_names,
                              .pattern = message.subscribed_topic_regex,
                              .assignor = message.server_assignor,
                              .client_id = request.client_id,
                              .client_host = request.arena.copy(shown_host(request.client))};
  if (heartbeat.member_id.empty()) heartbeat.member_id = request.arena.copy(to_text(random_uuid()));
  if (message.rebalance_timeout_ms != kUnchangedTimeout)
    heartbeat.rebalance_timeout = std::chrono::milliseconds(message.rebalance_timeout_ms);
  if (!message.topic_partitions) return heartbeat;
  heartbeat.owned.emplace();
  for (const auto& topic : *message.topic_partitions)
    for (const std::int32_t index : topic.partitions) heartbeat.owned->push_back({topic.topic_id, index});
  return heartbeat;
}

/// The only topics that the pattern can select now: those that it did, and those that have changed since. Nothing if
/// any topic may be selected.
std::optional<std::vector<std::string>> pattern_candidates(const MetadataEnvironment& environment,
                                                           const ConsumerGroup* group, const std::string& pattern) {
  if (group == nullptr) return std::nullopt;
  const auto known = group->stored().patterns.find(pattern);
  if (known == group->stored().patterns.end()) return std::nullopt;
  auto names = environment.only_topics_changed(known->second.version);
  if (names) names->insert(names->end(), known->second.topics.begin(), known->second.topics.end());
  return names;
}

/// The group is used only before the first suspension.
boost::asio::awaitable<ResolvedPattern> resolve(Node& node, const ConsumerGroup* group, const std::string& pattern,
                                                const ClientFacts& client) {
  const auto candidates = pattern_candidates(node.groups.environment(), group, pattern);
  const auto image = node.groups.environment().image();
  const std::int64_t version = node.groups.environment().version();
  // The result is kept for this version, whose ACLs can be newer than the request's.
  Permissions permissions = client.permissions;
  if (node.authorizer.enabled())
    node.authorizer.refresh(permissions, image->security->acls, client.principal, client.host,
                            "ConsumerGroupHeartbeat");
  ResolvedPattern resolved;
  const auto match = [&] {
    std::vector<std::string_view> names;
    const auto add = [&](const TopicImage* topic) {
      if (topic != nullptr && permissions.allows(AclOperation::kDescribe, topic_resource(topic->name)))
        names.emplace_back(topic->name);
    };
    if (candidates) {
      for (const std::string& name : *candidates) add(image->find(name));
    } else {
      for (const auto& topic : image->by_name) add(topic.get());
    }
    resolved = resolve_pattern(pattern, names, version);
  };
  co_await node.workers.finish(node.lane.loop(), match);
  co_return resolved;
}

boost::asio::awaitable<ConsumerHeartbeatResult> decide(Node& node, ConsumerHeartbeat heartbeat,
                                                       const ClientFacts& client) {
  const protocol::Instant deadline = node.groups.deadline();
  const GroupCoordinator::Access access = co_await node.groups.access(heartbeat.group_id, deadline);
  ConsumerHeartbeatResult failure{access.error};
  if (access.log == nullptr) co_return failure;
  if (heartbeat.epoch == kJoinEpoch && !access.log->admits_commit())
    co_return ConsumerHeartbeatResult{ErrorCode::kCoordinatorNotAvailable};

  GroupMachine& machine = access.log->machine();
  const ConsumerGroup* const group = machine.find_consumer_group(heartbeat.group_id);
  const std::string pattern = stale_pattern(group, heartbeat, node.groups.environment().version());
  ResolvedPattern resolved;
  if (!pattern.empty()) {
    resolved = co_await resolve(node, group, pattern, client);
    heartbeat.resolved = &resolved;
    failure.error = co_await access.log->available_by(deadline);
    if (failure.error != ErrorCode::kNone) co_return failure;
  }

  GroupOutcome outcome;
  ConsumerHeartbeatResult result = machine.consumers().heartbeat(heartbeat, node.groups.time(), outcome);
  access.log->write(std::move(outcome));
  failure.error = co_await access.log->committed_by(deadline);
  if (failure.error != ErrorCode::kNone) co_return failure;
  co_return result;
}

void respond(Request& request, const ConsumerHeartbeatResult& result, std::string_view member_id) {
  Response response;
  response.error_code = result.error;
  if (!result.message.empty()) response.error_message = result.message;
  if (result.error == ErrorCode::kNone) response.member_id = member_id;
  response.member_epoch = result.epoch;
  response.heartbeat_interval_ms = static_cast<std::int32_t>(result.interval.count());
  std::vector<Response::TopicPartitions> topics;
  if (result.assignment) {
    topics.reserve(result.assignment->size());
    for (const auto& [topic, partitions] : *result.assignment) topics.push_back({topic, partitions});
    response.assignment = Response::Assignment{topics};
  }
  request.reply(response);
}

boost::asio::awaitable<void> serve(Node& node, std::unique_ptr<Request> request) {
  ConsumerHeartbeatResult result = validate(*request, node.groups.settings(), *node.metadata.image());
  if (result.error != ErrorCode::kNone) co_return respond(*request, result, {});
  ConsumerHeartbeat heartbeat = heartbeat_of(*request);
  if (request->arena.exhausted()) co_return request->refuse_as_too_large();
  const std::string_view member_id = heartbeat.member_id;
  result = co_await decide(node, std::move(heartbeat), request->client);
  respond(*request, result, member_id);
}

}  // namespace consumer_group_heartbeat_api
}  // namespace

protocol::Result<Answer> answer_consumer_group_heartbeat(RequestContext& context) {
  return answer_later<protocol::ConsumerGroupHeartbeatRequest>(context, consumer_group_heartbeat_api::serve);
}

}  // namespace braid::broker

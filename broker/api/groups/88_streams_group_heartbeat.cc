// StreamsGroupHeartbeat, key 88, versions 0-1: the only request of a streams group's member (KIP-1071).
//
// - Epoch 0 joins with the topology, -1 leaves, and -2 leaves as a static member that will return. Null fields are
//   unchanged. The response carries the tasks when they changed or differ from the reported ones, and is sent once the
//   group's records are committed.
// - Missing or mismatched topics, a delayed assignment and a requested shutdown are statuses, not errors. Missing
//   internal topics are created after the response, and its status says why that is not possible.
// - STREAMS_INVALID_TOPOLOGY; INVALID_REQUEST, also for a topology other than the group's; GROUP_ID_NOT_FOUND for a
//   group of another type; GROUP_MAX_SIZE_REACHED, UNKNOWN_MEMBER_ID, FENCED_MEMBER_EPOCH, FENCED_INSTANCE_ID,
//   UNRELEASED_INSTANCE_ID. Each topic of the topology needs Describe.
// - 1 adds the status MISSING_CLIENT_TAGS and the acceptable recovery lag.
#include "broker/api/handlers.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "broker/api/groups/group_request.h"
#include "broker/api/groups/streams_settings.h"
#include "broker/api/groups/streams_topics.h"
#include "broker/api/later.h"
#include "broker/config/excerpt.h"
#include "broker/config/value.h"
#include "broker/coordinator/streams/limits.h"
#include "broker/coordinator/streams/streams_heartbeat.h"
#include "protocol/messages/88_streams_group_heartbeat.h"

namespace braid::broker {
namespace {
namespace streams_group_heartbeat_api {

using protocol::ErrorCode;
using Message = protocol::StreamsGroupHeartbeatRequest;
using Response = protocol::StreamsGroupHeartbeatResponse;
using Request = KeptRequest<Message>;
using Result = StreamsHeartbeatResult;

constexpr std::int16_t kKnowsTagStatusFrom = 1;
constexpr std::int32_t kUnchangedTimeout = -1;

bool is_blank(std::optional<std::string_view> text) { return text && trimmed(*text).empty(); }

/// Why the request is invalid, or nothing.
std::string_view defect_of(const Message& message) {
  const std::int32_t epoch = message.member_epoch;
  const auto has_pattern = [](const Message::Subtopology& part) { return !part.source_topic_regex.empty(); };
  if (message.topology && std::ranges::any_of(message.topology->subtopologies, has_pattern))
    return "Streams groups do not support regular expressions for source topics.";
  if (is_blank(message.member_id)) return "The member id is empty.";
  if (is_blank(message.group_id)) return "The group id is empty.";
  if (is_blank(message.instance_id)) return "The instance id is empty.";
  if (is_blank(message.rack_id)) return "The rack id is empty.";
  if (epoch < kStaticLeaveEpoch) return "The member epoch is below -2.";
  if (epoch == kStaticLeaveEpoch && !message.instance_id) return "Member epoch -2 needs an instance id.";
  const bool reports_tasks = message.active_tasks.has_value();
  if (message.standby_tasks.has_value() != reports_tasks || message.warmup_tasks.has_value() != reports_tasks)
    return "Active, standby and warm-up tasks must be reported together.";
  if (epoch != kJoinEpoch) return message.topology ? "Only a join may have a topology." : "";
  if (message.rebalance_timeout_ms == kUnchangedTimeout) return "A join needs a rebalance timeout.";
  if (!reports_tasks || !message.active_tasks->empty() || !message.standby_tasks->empty() ||
      !message.warmup_tasks->empty())
    return "A join needs empty lists of tasks.";
  return message.topology ? "" : "A join needs a topology.";
}

bool is_too_large(const Request& request, const GroupSettings& settings) {
  const Message& message = request.message;
  std::size_t task_count = 0;
  std::size_t id_bytes_max = 0;
  for (const auto& lists : {message.active_tasks, message.standby_tasks, message.warmup_tasks}) {
    for (const Message::TaskIds& list : lists.value_or(std::span<const Message::TaskIds>())) {
      task_count += list.partitions.size();
      id_bytes_max = std::max(id_bytes_max, list.subtopology_id.size());
    }
  }
  for (const auto& offsets : {message.task_offsets, message.task_end_offsets})
    if (offsets) task_count += offsets->size();
  return request.body.size() > settings.decision_bytes_max || task_count > kReportedTasksMax ||
         id_bytes_max > kSubtopologyIdBytesMax;
}

std::optional<TaskOffsets> offsets_of(const std::optional<std::span<const Message::TaskOffset>>& reported) {
  if (!reported) return std::nullopt;
  TaskOffsets offsets;
  for (const auto& each : *reported) offsets[{std::string(each.subtopology_id), each.partition}] = each.offset;
  return offsets;
}

StreamsHeartbeat heartbeat_of(const Request& request) {
  const Message& message = request.message;
  StreamsHeartbeat heartbeat{.group_id = message.group_id,
                             .member_id = message.member_id,
                             .epoch = message.member_epoch,
                             .endpoint_epoch = message.endpoint_information_epoch,
                             .instance_id = message.instance_id,
                             .rack_id = message.rack_id,
                             .process_id = message.process_id,
                             .task_offsets = offsets_of(message.task_offsets),
                             .task_end_offsets = offsets_of(message.task_end_offsets),
                             .requests_shutdown = message.shutdown_application,
                             .client_id = request.client_id,
                             .client_host = shown_host(request.client)};
  if (message.rebalance_timeout_ms != kUnchangedTimeout)
    heartbeat.rebalance_timeout = std::chrono::milliseconds(message.rebalance_timeout_ms);
  if (message.topology) heartbeat.topology = decode_topology(*message.topology);
  if (message.active_tasks && message.standby_tasks && message.warmup_tasks) {
    heartbeat.owned = TasksByRole{decode_tasks(*message.active_tasks), decode_tasks(*message.standby_tasks)};
    heartbeat.owned_warmups = decode_tasks(*message.warmup_tasks);
  }
  if (message.user_endpoint)
    heartbeat.endpoint = QueryEndpoint{std::string(message.user_endpoint->host), message.user_endpoint->port};
  if (message.client_tags) heartbeat.tags = decode_key_values(*message.client_tags);
  return heartbeat;
}

/// The checks that come before the request is converted.
Result admit(const Node& node, const Request& request) {
  if (const std::string_view why = why_no_streams_groups(node); !why.empty())
    return {ErrorCode::kUnsupportedVersion, std::string(why)};
  if (!request.client.permissions.authorize(AclOperation::kRead, group_resource(request.message.group_id)))
    return {ErrorCode::kGroupAuthorizationFailed};
  if (is_too_large(request, node.groups.settings()))
    return {ErrorCode::kInvalidRequest, "The topology or the list of tasks is too large."};
  return {};
}

/// The other checks that need no group.
Result validate(const Request& request, const std::optional<StreamsTopology>& topology) {
  const std::set<std::string_view> topics = topology ? topology->topics() : std::set<std::string_view>();
  for (const std::string_view name : topics) {
    if (is_internal_topic(name) || !is_topic_name(name))
      return {ErrorCode::kStreamsInvalidTopology, "A topology cannot use the topic name " + excerpt(name) + "."};
  }
  for (const std::string_view name : topics) {
    if (!request.client.permissions.authorize(AclOperation::kDescribe, topic_resource(name)))
      return {ErrorCode::kTopicAuthorizationFailed};
  }
  if (const std::string_view defect = defect_of(request.message); !defect.empty())
    return {ErrorCode::kInvalidRequest, std::string(defect)};
  if (std::string defect = topology ? topology->defect() : std::string(); !defect.empty())
    return {ErrorCode::kStreamsInvalidTopology, std::move(defect)};
  return {};
}

boost::asio::awaitable<Result> decide(Node& node, const Request& request) {
  Result result = admit(node, request);
  if (result.error != ErrorCode::kNone) co_return result;
  const StreamsHeartbeat heartbeat = heartbeat_of(request);
  result = validate(request, heartbeat.topology);
  if (result.error != ErrorCode::kNone) co_return result;

  const protocol::Instant deadline = node.groups.deadline();
  const GroupCoordinator::Access access = co_await node.groups.access(heartbeat.group_id, deadline);
  Result failure{access.error};
  if (access.log == nullptr) co_return failure;
  if (heartbeat.epoch == kJoinEpoch && !access.log->admits_commit())
    co_return Result{ErrorCode::kCoordinatorNotAvailable};
  GroupOutcome outcome;
  result =
      apply_streams_heartbeat(access.log->machine().groups(), node.groups.environment(),
                              streams_group_config(node, heartbeat.group_id), heartbeat, node.groups.time(), outcome);
  access.log->write(std::move(outcome));
  failure.error = co_await access.log->committed_by(deadline);
  if (failure.error != ErrorCode::kNone) co_return failure;
  co_return result;
}

Response::EndpointToPartitions encode_endpoint(protocol::Arena& arena, const EndpointPartitions& each) {
  const auto encode_topic = [&arena](const auto& topic) {
    return Response::TopicPartition{topic.first, arena_transform(arena, topic.second, [](auto i) { return i; })};
  };
  return {{each.endpoint.host, each.endpoint.port},
          arena_transform(arena, each.active, encode_topic),
          arena_transform(arena, each.standby, encode_topic)};
}

/// The response borrows from the result.
Response response_of(const Node& node, Request& request, const Result& result) {
  protocol::Arena& arena = request.arena;
  Response response;
  response.error_code = result.error;
  if (!result.message.empty()) response.error_message = result.message;
  if (result.error != ErrorCode::kNone) return response;
  response.member_id = request.message.member_id;
  response.member_epoch = result.epoch;
  if (result.epoch < kJoinEpoch) return response;

  const auto setting = [&](std::string_view key) {
    return node.groups.environment().setting(request.message.group_id, key);
  };
  response.heartbeat_interval_ms = static_cast<std::int32_t>(setting("streams.heartbeat.interval.ms"));
  response.task_offset_interval_ms = static_cast<std::int32_t>(setting("streams.task.offset.interval.ms"));
  response.acceptable_recovery_lag = setting("streams.acceptable.recovery.lag");
  response.status = arena_transform(arena, result.statuses, [](const StreamsStatus& status) {
    return Response::Status{static_cast<std::int8_t>(status.code), status.detail};
  });
  if (result.tasks) {
    response.active_tasks = encode_tasks<Response::TaskIds>(arena, result.tasks->active);
    response.standby_tasks = encode_tasks<Response::TaskIds>(arena, result.tasks->standby);
    response.warmup_tasks = std::span<const Response::TaskIds>();
  }
  response.endpoint_information_epoch = result.endpoint_epoch;
  if (result.endpoints) {
    response.partitions_by_user_endpoint =
        arena_transform(arena, *result.endpoints, [&arena](const auto& each) { return encode_endpoint(arena, each); });
  }
  return response;
}

boost::asio::awaitable<void> serve(Node& node, std::unique_ptr<Request> request) {
  Result result = co_await decide(node, *request);
  if (request->head.version < kKnowsTagStatusFrom)
    std::erase_if(result.statuses, [](const auto& each) { return each.code == StreamsStatusCode::kMissingClientTags; });
  const MutationThrottle throttle(node, request->client, request->client_id, /*rejects=*/true);
  StreamsTopicCreation creation(node, request->client, request->client_id, throttle, result.missing_topics);
  for (StreamsStatus& status : result.statuses)
    if (status.code == StreamsStatusCode::kMissingInternalTopics) status.detail += creation.problems();
  request->reply(response_of(node, *request, result));
  co_await creation.run();
}

}  // namespace streams_group_heartbeat_api
}  // namespace

protocol::Result<Answer> answer_streams_group_heartbeat(RequestContext& context) {
  return answer_later<protocol::StreamsGroupHeartbeatRequest>(context, streams_group_heartbeat_api::serve);
}

}  // namespace braid::broker

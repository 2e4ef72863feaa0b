// ListPartitionReassignments, key 46, version 0: the partitions that are moving to other brokers.
//
// - Null topics: all. Requested partitions that are not moving are left out, whether or not they exist.
// - The broker first catches up with the metadata log, because clients take an empty list to mean "complete".
#include "broker/api/handlers.h"

#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "broker/api/denials.h"
#include "broker/api/later.h"
#include "broker/api/mapped.h"
#include "broker/api/response_deadline.h"
#include "broker/cluster/model/partition_state.h"
#include "protocol/messages/46_list_partition_reassignments.h"

namespace braid::broker {
namespace {
namespace list_partition_reassignments_api {

using Request = protocol::ListPartitionReassignmentsRequest;
using Response = protocol::ListPartitionReassignmentsResponse;
using MovingPartitions = std::map<std::string_view, std::map<std::int32_t, const PartitionState*>>;

MovingPartitions moving_partitions(const MetadataImage& image, const Request& request) {
  MovingPartitions moving;
  const auto consider = [&](const TopicImage& topic, std::int32_t index) {
    const PartitionState* const state = topic.partitions.find(index);
    if (state != nullptr && (!state->adding.empty() || !state->removing.empty())) moving[topic.name][index] = state;
  };
  if (!request.topics) {
    for (const auto& topic : image.by_name)
      for (std::int32_t index = 0; index < topic->partition_count; ++index) consider(*topic, index);
    return moving;
  }
  for (const auto& requested : *request.topics) {
    if (const TopicImage* const topic = image.find(requested.name))
      for (const std::int32_t index : requested.partition_indexes) consider(*topic, index);
  }
  return moving;
}

void respond(const MetadataImage& image, KeptRequest<Request>& request) {
  const auto ids = [&](const BrokerIds& brokers) {
    return mapped(request.arena, std::span(brokers), [](BrokerId id) { return protocol::BrokerId{id}; });
  };
  std::vector<Response::OngoingTopicReassignment> topics;
  for (const auto& [name, states] : moving_partitions(image, request.message)) {
    const auto partitions = request.arena.array<Response::OngoingPartitionReassignment>(states.size());
    auto next = states.begin();
    for (auto& partition : partitions) {
      const auto& [index, state] = *next++;
      partition = {index, ids(state->replicas), ids(state->adding), ids(state->removing)};
    }
    topics.push_back({name, partitions});
  }
  Response response;
  response.error_message = std::nullopt;
  response.topics = topics;
  request.reply(response);
}

boost::asio::awaitable<void> list(Node& node, std::unique_ptr<KeptRequest<Request>> request) {
  const auto reject = [&](protocol::ErrorCode error, std::string_view message) {
    Response response;
    response.error_code = error;
    response.error_message = message;
    request->reply(response);
  };
  if (!request->client.permissions.authorize(AclOperation::kDescribe, kClusterResource))
    co_return reject(protocol::ErrorCode::kClusterAuthorizationFailed, kClusterDenied);
  const ResponseDeadline timeout = response_deadline<Response>(node, *request);
  const auto current = co_await node.metadata.catch_up();
  if (current.has_error()) co_return reject(commit_error_code(current.error()), commit_error_message(current.error()));
  respond(*node.metadata.image(), *request);
}

}  // namespace list_partition_reassignments_api
}  // namespace

protocol::Result<Answer> answer_list_partition_reassignments(RequestContext& context) {
  return answer_later<protocol::ListPartitionReassignmentsRequest>(context, list_partition_reassignments_api::list);
}

}  // namespace braid::broker

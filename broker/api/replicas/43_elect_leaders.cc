// ElectLeaders, key 43, versions 0-2: moves leadership to the preferred replica, or ends an election uncleanly.
//
// - Preferred (0): the first replica takes over if it is in sync, else PREFERRED_LEADER_NOT_AVAILABLE.
// - Unclean (1): a partition without a writable leader elects the longest log among its live replicas, else
//   ELIGIBLE_LEADERS_NOT_AVAILABLE.
// - The response waits for the new leaders if timeout_ms is positive. After REQUEST_TIMED_OUT the election goes on.
// - Null partitions: all. Every topic is listed, without its partitions that have ELECTION_NOT_NEEDED.
// - A view stands for its source.
// - 1 adds the type; an unknown one is INVALID_REQUEST for the request and each partition. 2 is flexible.
#include "broker/api/handlers.h"

#include <algorithm>
#include <memory>
#include <vector>

#include "broker/api/denials.h"
#include "broker/api/later.h"
#include "broker/api/mapped.h"
#include "broker/api/replicas/limits.h"
#include "broker/api/replicas/partition_operation.h"
#include "broker/api/response_deadline.h"
#include "broker/cluster/model/cluster_image.h"
#include "broker/runtime/timer.h"
#include "protocol/messages/43_elect_leaders.h"

namespace braid::broker {
namespace {
namespace elect_leaders_api {

namespace asio = boost::asio;
using protocol::ElectLeadersRequest;
using protocol::ElectLeadersResponse;
using protocol::ErrorCode;

constexpr std::int8_t kPreferred = 0;
constexpr std::int8_t kUnclean = 1;
constexpr std::string_view kNotNeeded = "Leader election not needed for topic partition.";
constexpr std::string_view kNotInSync = "The preferred replica is not in sync.";

bool is_elected(const PartitionState& state, std::int8_t type) {
  return state.phase != PartitionPhase::kElecting && (type == kUnclean || state.leader == state.replicas.front());
}

LeadershipDecision elect_preferred(const OperatedPartition& partition, PartitionOperation& operation) {
  const PartitionState& state = partition.state;
  if (is_elected(state, kPreferred)) return operation.fail(ErrorCode::kElectionNotNeeded, kNotNeeded);
  const BrokerId preferred = state.replicas.front();
  if (state.successor == preferred) return std::nullopt;
  if (auto decision = request_hand_over(state, preferred, partition.policy, *partition.image.cluster)) return decision;
  return operation.fail(ErrorCode::kPreferredLeaderNotAvailable, kNotInSync);
}

LeadershipDecision elect_unclean(const OperatedPartition& partition, PartitionOperation& operation) {
  if (is_elected(partition.state, kUnclean)) return operation.fail(ErrorCode::kElectionNotNeeded, kNotNeeded);
  const ClusterImage& cluster = *partition.image.cluster;
  if (std::ranges::none_of(partition.state.replicas, [&](BrokerId replica) { return cluster.status(replica).alive; }))
    return operation.fail(ErrorCode::kEligibleLeadersNotAvailable, "No replica of the partition is alive.");
  return request_unclean_election(partition.state, partition.policy, cluster);
}

/// Whether the election is over. If it ended without the requested result, the operation fails.
bool conclude(const MetadataImage& image, std::int8_t type, PartitionOperation& operation) {
  if (!operation.status.ok()) return true;
  const TopicImage* const topic = image.find_stored(operation.topic);
  const PartitionState* const state = topic == nullptr ? nullptr : topic->partitions.find(operation.index);
  if (state == nullptr) {
    operation.fail(ErrorCode::kUnknownTopicOrPartition, "The topic was deleted during the election.");
  } else if (!is_elected(*state, type)) {
    if (type == kUnclean || state->phase == PartitionPhase::kHandingOver) return false;
    operation.fail(ErrorCode::kPreferredLeaderNotAvailable, kNotInSync);
  }
  return true;
}

asio::awaitable<void> await_leaders(Node& node, const ElectLeadersRequest& request,
                                    std::span<PartitionOperation> operations) {
  const protocol::Instant deadline =
      node.clock.now() + std::min(std::chrono::milliseconds(request.timeout_ms), kElectionWaitMax);
  Timer timer(node.lane.loop());
  for (PartitionOperation& operation : operations) {
    while (!conclude(*node.metadata.image(), request.election_type, operation)) {
      if (node.clock.now() >= deadline) {
        operation.fail(ErrorCode::kRequestTimedOut, "The election has started, but did not finish in time.");
        break;
      }
      timer.expires_after(kElectionPollInterval);
      co_await timer.wait();
    }
  }
}

/// Stops above kPartitionOperationsMax.
std::vector<PartitionOperation> named_partitions(const ElectLeadersRequest& request) {
  std::vector<PartitionOperation> operations;
  if (!request.topic_partitions) return operations;
  for (const auto& topic : *request.topic_partitions) {
    for (const std::int32_t index : topic.partitions)
      if (operations.size() <= kPartitionOperationsMax) operations.push_back({topic.topic, index});
  }
  return operations;
}

std::vector<PartitionOperation> partitions_needing_election(const MetadataImage& image, std::int8_t type) {
  std::vector<PartitionOperation> operations;
  for (const auto& topic : image.by_name) {
    for (std::int32_t index = 0; index < topic->partition_count; ++index) {
      const PartitionState* const state = topic->partitions.find(index);
      if (state != nullptr && !is_elected(*state, type)) operations.push_back({topic->name, index});
    }
  }
  return operations;
}

/// `image` is the one from which the operations of a request for all partitions were made, in its order of topics.
void respond(KeptRequest<ElectLeadersRequest>& request, ErrorCode error, const MetadataImage& image,
             std::span<const PartitionOperation> operations) {
  std::vector<ElectLeadersResponse::ReplicaElectionResult> topics;
  const auto add_topic = [&](std::string_view name, std::size_t count) {
    topics.push_back({name, mapped(request.arena, operations.first(count), [](const PartitionOperation& operation) {
                        return ElectLeadersResponse::PartitionResult{operation.index, operation.status.error,
                                                                     operation.status.error_message()};
                      })});
    operations = operations.subspan(count);
  };
  if (const auto& named = request.message.topic_partitions) {
    for (const auto& topic : *named) add_topic(topic.topic, topic.partitions.size());
  } else if (error == ErrorCode::kNone) {
    for (const auto& topic : image.by_name) {
      const std::string_view name = topic->name;
      add_topic(name, std::ranges::equal_range(operations, name, {}, &PartitionOperation::topic).size());
    }
  }
  ElectLeadersResponse response;
  if (request.head.version > 0) response.error_code = error;  // version 0 has errors only for partitions
  response.replica_election_results = topics;
  request.reply(response);
}

asio::awaitable<void> elect(Node& node, std::unique_ptr<KeptRequest<ElectLeadersRequest>> request) {
  const std::int8_t type = request->message.election_type;
  std::vector<PartitionOperation> operations = named_partitions(request->message);
  if (operations.size() > kPartitionOperationsMax) co_return request->refuse_as_too_large();
  const auto image = node.metadata.image();  // owns the topic names of a request for all partitions
  const auto reject = [&](ErrorCode error, std::string_view message) {
    for (PartitionOperation& operation : operations) operation.fail(error, message);
    respond(*request, error, *image, operations);
  };
  if (!request->client.permissions.authorize(AclOperation::kAlter, kClusterResource))
    co_return reject(ErrorCode::kClusterAuthorizationFailed, kClusterDenied);
  if (type != kPreferred && type != kUnclean) co_return reject(ErrorCode::kInvalidRequest, "Unknown election type.");

  const bool for_all = !request->message.topic_partitions;
  if (for_all) operations = partitions_needing_election(*image, type);
  const DecideOperation decide = type == kPreferred ? elect_preferred : elect_unclean;
  {
    const ResponseDeadline timeout(node, *request, [&] {
      std::vector<PartitionOperation> timed_out = operations;
      for (PartitionOperation& operation : timed_out)
        operation.fail(ErrorCode::kRequestTimedOut, kRequestTimedOutMessage);
      respond(*request, ErrorCode::kRequestTimedOut, *image, timed_out);
    });
    co_await commit_operations(node.metadata, operations, decide);
  }
  if (request->message.timeout_ms > 0) co_await await_leaders(node, request->message, operations);
  if (for_all)
    std::erase_if(operations, [](const auto& each) { return each.status.error == ErrorCode::kElectionNotNeeded; });
  respond(*request, ErrorCode::kNone, *image, operations);
}

}  // namespace elect_leaders_api
}  // namespace

protocol::Result<Answer> answer_elect_leaders(RequestContext& context) {
  return answer_later<protocol::ElectLeadersRequest>(context, elect_leaders_api::elect);
}

}  // namespace braid::broker

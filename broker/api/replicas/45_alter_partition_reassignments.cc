// AlterPartitionReassignments, key 45, versions 0-1: starts, redirects or cancels the move of partitions.
//
// - The response comes once the target is committed; ListPartitionReassignments shows when the move is complete.
// - A target must list distinct, registered brokers that have a directory that is not cordoned, else
//   INVALID_REPLICA_ASSIGNMENT. A view moves only with its source.
// - Null replicas cancel the move, or give NO_REASSIGNMENT_IN_PROGRESS.
// - 1 can forbid a change of the number of replicas: INVALID_REPLICATION_FACTOR.
#include "broker/api/handlers.h"

#include <memory>
#include <optional>
#include <vector>

#include "broker/api/broker_address.h"
#include "broker/api/denials.h"
#include "broker/api/later.h"
#include "broker/api/mapped.h"
#include "broker/api/replicas/limits.h"
#include "broker/api/replicas/partition_operation.h"
#include "broker/api/response_deadline.h"
#include "broker/cluster/controller/placement.h"
#include "broker/metadata/cordoning.h"
#include "broker/metadata/topics/replica_assignment.h"
#include "protocol/messages/45_alter_partition_reassignments.h"

namespace braid::broker {
namespace {
namespace alter_partition_reassignments_api {

using protocol::ErrorCode;
using Request = protocol::AlterPartitionReassignmentsRequest;
using Response = protocol::AlterPartitionReassignmentsResponse;

LeadershipDecision cancel(const OperatedPartition& partition, PartitionOperation& operation) {
  const PartitionState& state = partition.state;
  if (partition.topic.settings->view || (state.adding.empty() && state.removing.empty()))
    return operation.fail(ErrorCode::kNoReassignmentInProgress, "No partition reassignment is in progress.");
  return request_reassignment(state, original_replicas(state), partition.policy, *partition.image.cluster);
}

LeadershipDecision reassign(const OperatedPartition& partition, PartitionOperation& operation, bool may_resize) {
  if (!operation.target) return cancel(partition, operation);
  const BrokerIds& target = *operation.target;
  if (const auto error = assignment_error(target, registered_brokers(partition.image)))
    return operation.fail(ErrorCode::kInvalidReplicaAssignment, *error);
  if (const auto error = cordoned_replica_error(target, cordoned_brokers(partition.image)))
    return operation.fail(ErrorCode::kInvalidReplicaAssignment, *error);
  const BrokerIds current = target_replicas(partition.state);
  if (target == current) return std::nullopt;
  if (const auto& view = partition.topic.settings->view)
    return operation.fail(ErrorCode::kInvalidReplicaAssignment,
                          "A view has the replicas of its source. Reassign '" + view->source + "'.");
  if (!may_resize && target.size() != current.size())
    return operation.fail(ErrorCode::kInvalidReplicationFactor,
                          "The request does not allow the replication factor to change.");
  return request_reassignment(partition.state, target, partition.policy, *partition.image.cluster);
}

boost::asio::awaitable<void> alter(Node& node, std::unique_ptr<KeptRequest<Request>> request) {
  std::vector<PartitionOperation> operations;
  for (const auto& topic : request->message.topics) {
    if (operations.size() + topic.partitions.size() > kPartitionOperationsMax) co_return request->refuse_as_too_large();
    for (const auto& partition : topic.partitions) {
      operations.push_back({topic.name, partition.partition_index});
      if (partition.replicas) operations.back().target = broker_ids_of(*partition.replicas);
    }
  }
  Response response;
  if (request->client.permissions.authorize(AclOperation::kAlter, kClusterResource)) {
    response.error_message = std::nullopt;
    response.allow_replication_factor_change = request->message.allow_replication_factor_change;
    const DecideOperation decide = [&](const OperatedPartition& partition, PartitionOperation& operation) {
      return reassign(partition, operation, request->message.allow_replication_factor_change);
    };
    const ResponseDeadline timeout = response_deadline<Response>(node, *request);
    co_await commit_operations(node.metadata, operations, decide);
  } else {
    response.error_code = ErrorCode::kClusterAuthorizationFailed;
    response.error_message = kClusterDenied;
    for (PartitionOperation& operation : operations) operation.fail(response.error_code, kClusterDenied);
  }
  auto next = operations.cbegin();
  const auto next_result = [&](const Request::ReassignablePartition& /*requested*/) {
    const PartitionOperation& operation = *next++;
    return Response::ReassignablePartitionResponse{operation.index, operation.status.error,
                                                   operation.status.error_message()};
  };
  response.responses = mapped(request->arena, request->message.topics, [&](const auto& topic) {
    return Response::ReassignableTopicResponse{topic.name, mapped(request->arena, topic.partitions, next_result)};
  });
  request->reply(response);
}

}  // namespace alter_partition_reassignments_api
}  // namespace

protocol::Result<Answer> answer_alter_partition_reassignments(RequestContext& context) {
  return answer_later<protocol::AlterPartitionReassignmentsRequest>(context, alter_partition_reassignments_api::alter);
}

}  // namespace braid::broker

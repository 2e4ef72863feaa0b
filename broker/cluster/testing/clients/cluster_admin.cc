#include "broker/cluster/testing/clients/cluster_admin.h"

#include <fmt/format.h>

#include <span>

#include "protocol/messages/03_metadata.h"
#include "protocol/messages/19_create_topics.h"
#include "protocol/messages/43_elect_leaders.h"
#include "protocol/messages/45_alter_partition_reassignments.h"

namespace braid::broker {
namespace {

constexpr std::int32_t kOperatorTimeoutMs = 5000;

}  // namespace

bool ClusterAdmin::create_topic(const std::string& name, const TopicPolicy& policy) {
  using protocol::CreateTopicsRequest;
  const auto values = policy.configs();
  std::vector<CreateTopicsRequest::CreatableTopicConfig> configs;
  configs.reserve(values.size());
  for (const auto& [key, value] : values) configs.push_back({key, value});
  const CreateTopicsRequest::CreatableTopic topic{
      name, client_.context().broker_count, kSimulatedReplicationFactor, {}, configs};
  const auto response = client_.call<protocol::CreateTopicsResponse>(
      client_.least_loaded_broker(), CreateTopicsRequest{{&topic, 1}, kOperatorTimeoutMs}, 7);
  if (response == nullptr) return false;
  const protocol::ErrorCode error = response->message.topics[0].error_code;
  return error == protocol::ErrorCode::kNone || error == protocol::ErrorCode::kTopicAlreadyExists;
}

void ClusterAdmin::elect_preferred_leaders() {
  const protocol::ElectLeadersRequest request{0, std::nullopt, kOperatorTimeoutMs};
  client_.call<protocol::ElectLeadersResponse>(client_.least_loaded_broker(), request, 2);
}

void ClusterAdmin::reassign(const NamedPartition& partition, const std::vector<HostId>& replicas) {
  using protocol::AlterPartitionReassignmentsRequest;
  std::vector<protocol::BrokerId> ids;
  ids.reserve(replicas.size());
  for (const HostId replica : replicas) ids.push_back(protocol::BrokerId{replica});
  const AlterPartitionReassignmentsRequest::ReassignablePartition place{partition.index, ids};
  const AlterPartitionReassignmentsRequest::ReassignableTopic topic{partition.topic, {&place, 1}};
  const AlterPartitionReassignmentsRequest request{.timeout_ms = kOperatorTimeoutMs, .topics = {&topic, 1}};
  client_.call<protocol::AlterPartitionReassignmentsResponse>(client_.least_loaded_broker(), request, 0);
}

std::optional<DescribedPartitions> ClusterAdmin::describe_by(HostId broker) {
  const auto response = client_.call<protocol::MetadataResponse>(broker, protocol::MetadataRequest{std::nullopt}, 12);
  if (response == nullptr || std::ssize(response->message.brokers) != client_.context().broker_count)
    return std::nullopt;
  DescribedPartitions partitions;
  for (const auto& topic : response->message.topics) {
    for (const auto& each : topic.partitions) {
      DescribedReplicas& described = partitions[{std::string(topic.name.value_or("")), each.partition_index}];
      described = {each.leader_id.value, each.leader_epoch, {}, each.isr_nodes.size()};
      for (const protocol::BrokerId replica : each.replica_nodes) described.replicas.push_back(replica.value);
    }
  }
  return partitions;
}

std::optional<DescribedPartitions> ClusterAdmin::describe_if_settled() {
  const auto unsettled = [this](std::string reason) {
    unsettled_reason_ = std::move(reason);
    return std::nullopt;
  };
  std::optional<DescribedPartitions> partitions = describe_by(1);
  if (!partitions) return unsettled("broker 1 does not list all brokers");
  for (const auto& [partition, each] : *partitions) {
    if (each.leader < 0 || each.in_sync_count != each.replicas.size() ||
        std::ssize(each.replicas) != kSimulatedReplicationFactor)
      return unsettled(fmt::format("{} has leader {}, and {} of {} replicas in sync", partition.text(), each.leader,
                                   each.in_sync_count, each.replicas.size()));
  }
  for (HostId broker = 2; broker <= client_.context().broker_count; ++broker)
    if (describe_by(broker) != partitions) return unsettled(fmt::format("broker {} disagrees with broker 1", broker));
  return partitions;
}

}  // namespace braid::broker

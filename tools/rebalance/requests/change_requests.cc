#include "tools/rebalance/requests/change_requests.h"

#include <fmt/core.h>

#include <algorithm>
#include <deque>
#include <optional>
#include <vector>

#include "protocol/messages/34_alter_replica_log_dirs.h"
#include "protocol/messages/43_elect_leaders.h"
#include "protocol/messages/44_incremental_alter_configs.h"
#include "protocol/messages/45_alter_partition_reassignments.h"
#include "protocol/messages/57_update_features.h"
#include "protocol/messages/64_unregister_broker.h"

namespace braid::rebalance {

using protocol::ErrorCode;

namespace {

void note_partition_error(PartitionFailures& failures, std::string_view verb, const PartitionId& id, ErrorCode code,
                          std::optional<std::string_view> message = std::nullopt) {
  if (code == ErrorCode::kNone) return;
  failures[id] = client::require_no_error(fmt::format("{} {}", verb, id.text()), code, message).error();
}

/// Any broker passes these requests on. Staying with one keeps a later reading from showing an earlier state.
template <class Response, class Request>
Outcome<Response> ask_controller(client::Cluster& cluster, const Request& request, const client::Deadline& deadline) {
  TRY(client::Connection* const live, cluster.any_broker(deadline));
  return live->call<Response>(request, deadline.within(client::kRequestSecondsMax));
}

Outcome<PartitionFailures> request_reassignments(client::Cluster& cluster, std::span<const Reassignment> reassignments,
                                                 const client::Deadline& deadline) {
  using Request = protocol::AlterPartitionReassignmentsRequest;
  std::deque<std::vector<protocol::BrokerId>> targets;
  std::map<std::string_view, std::vector<Request::ReassignablePartition>> by_topic;
  for (const Reassignment& each : reassignments) {
    Request::ReassignablePartition& partition = by_topic[each.partition.topic].emplace_back();
    partition.partition_index = each.partition.index;
    if (each.replicas) partition.replicas = targets.emplace_back(each.replicas->begin(), each.replicas->end());
  }
  std::vector<Request::ReassignableTopic> topics;
  topics.reserve(by_topic.size());
  for (const auto& [name, partitions] : by_topic) topics.push_back({name, partitions});
  const Request request{.timeout_ms = client::kRequestTimeoutMs, .topics = topics};
  TRY(const auto response, ask_controller<protocol::AlterPartitionReassignmentsResponse>(cluster, request, deadline));
  TRY_DO(client::require_no_error("reassign partitions", response.error_code));
  PartitionFailures failures;
  for (const auto& topic : response.responses) {
    for (const auto& each : topic.partitions) {
      if (each.error_code == ErrorCode::kNoReassignmentInProgress) continue;
      note_partition_error(failures, "reassign", {std::string(topic.name), each.partition_index}, each.error_code,
                           each.error_message);
    }
  }
  return failures;
}

Outcome<> request_directory(client::Cluster& cluster, const DirectoryRequest& wanted,
                            const client::Deadline& deadline) {
  using Request = protocol::AlterReplicaLogDirsRequest;
  const Request::AlterReplicaLogDirTopic topic{wanted.partition.topic, {&wanted.partition.index, 1}};
  const Request::AlterReplicaLogDir directory{wanted.path, {&topic, 1}};
  TRY(client::Connection* const connection, cluster.broker(wanted.broker, deadline));
  TRY(const auto response, connection->call<protocol::AlterReplicaLogDirsResponse>(Request{{&directory, 1}}, deadline));
  const std::string action =
      fmt::format("move {} to {} on broker {}", wanted.partition.text(), wanted.path, wanted.broker);
  for (const auto& result : response.results) {
    for (const auto& each : result.partitions) {
      TRY_DO(client::require_no_error(action, each.error_code));
    }
  }
  return {};
}

}  // namespace

void perform(client::Cluster& cluster, const Actions& actions, Execution& execution, const client::Deadline& deadline) {
  // Whatever is not sent before the deadline is requested again by the next step.
  const auto has_time = [&] { return deadline.seconds_left() > 0; };
  const auto report = [&](const Outcome<PartitionFailures>& outcome, const PartitionId& id) {
    if (outcome.has_error()) return execution.on_error(id, outcome.error());
    const auto failure = outcome->find(id);
    if (failure != outcome->end()) execution.on_error(id, failure->second);
  };
  for (const ConfigChange& change : actions.configs)
    if (has_time()) execution.on_response(change, change_config(cluster, change, deadline));
  for (const DirectoryRequest& each : actions.directories) {
    if (!has_time()) return;
    const Outcome<> outcome = request_directory(cluster, each, deadline);
    if (outcome.has_error()) execution.on_error(each.partition, outcome.error());
  }
  if (!actions.reassignments.empty() && has_time()) {
    const auto outcome = request_reassignments(cluster, actions.reassignments, deadline);
    for (const Reassignment& each : actions.reassignments) report(outcome, each.partition);
  }
  if (!actions.elections.empty() && has_time()) {
    const auto outcome = elect_leaders(cluster, ElectionType::kPreferred, actions.elections, deadline);
    for (const PartitionId& id : actions.elections) report(outcome, id);
  }
}

Outcome<> change_config(client::Cluster& cluster, const ConfigChange& change, const client::Deadline& deadline) {
  using Request = protocol::IncrementalAlterConfigsRequest;
  constexpr std::int8_t kTopicResource = 2;
  constexpr std::int8_t kBrokerResource = 4;
  constexpr std::int8_t kSet = 0;
  constexpr std::int8_t kDelete = 1;
  const ConfigKey& key = change.key;
  const bool of_topic = key.broker == kNoBroker;
  const std::string name = of_topic ? key.topic : std::to_string(key.broker);
  const Request::AlterableConfig config{key.name, change.value ? kSet : kDelete,
                                        std::optional<std::string_view>(change.value)};
  const Request::AlterConfigsResource resource{of_topic ? kTopicResource : kBrokerResource, name, {&config, 1}};
  TRY(client::Connection* const connection,
      of_topic ? cluster.any_broker(deadline) : cluster.broker(key.broker, deadline));
  TRY(const auto response,
      connection->call<protocol::IncrementalAlterConfigsResponse>(Request{{&resource, 1}}, deadline));
  if (response.responses.empty()) return Failure{"an IncrementalAlterConfigs response has no result"};
  return client::require_no_error("change " + key.text(), response.responses[0].error_code,
                                  response.responses[0].error_message);
}

Outcome<PartitionFailures> elect_leaders(client::Cluster& cluster, ElectionType type,
                                         std::span<const PartitionId> partitions, const client::Deadline& deadline) {
  std::map<std::string_view, std::vector<std::int32_t>> by_topic;
  for (const PartitionId& id : partitions) by_topic[id.topic].push_back(id.index);
  std::vector<protocol::ElectLeadersRequest::TopicPartitions> topics;
  topics.reserve(by_topic.size());
  for (const auto& [name, indexes] : by_topic) topics.push_back({name, indexes});
  const protocol::ElectLeadersRequest request{static_cast<std::int8_t>(type), topics, client::kRequestTimeoutMs / 2};
  TRY(const auto response, ask_controller<protocol::ElectLeadersResponse>(cluster, request, deadline));
  TRY_DO(client::require_no_error("elect leaders", response.error_code));
  PartitionFailures failures;
  for (const auto& topic : response.replica_election_results) {
    for (const auto& each : topic.partition_result) {
      note_partition_error(failures, "elect a leader of", {std::string(topic.topic), each.partition_id},
                           each.error_code, each.error_message);
    }
  }
  return failures;
}

Outcome<> unregister_broker(client::Cluster& cluster, BrokerId id, const client::Deadline& deadline) {
  const protocol::UnregisterBrokerRequest request{protocol::BrokerId{id}};
  TRY(const auto response, ask_controller<protocol::UnregisterBrokerResponse>(cluster, request, deadline));
  if (response.error_code == ErrorCode::kBrokerIdNotRegistered) return {};
  return client::require_no_error(fmt::format("unregister broker {}", id), response.error_code, response.error_message);
}

Outcome<> update_features(client::Cluster& cluster, std::span<const FeatureUpdate> updates, bool validate_only,
                          const client::Deadline& deadline) {
  std::vector<protocol::UpdateFeaturesRequest::FeatureUpdateKey> keys;
  keys.reserve(updates.size());
  for (const FeatureUpdate& each : updates)
    keys.push_back(
        {.feature = each.name, .max_version_level = each.level, .upgrade_type = static_cast<std::int8_t>(each.type)});
  const protocol::UpdateFeaturesRequest request{client::kRequestTimeoutMs, keys, validate_only};
  TRY(const auto response, ask_controller<protocol::UpdateFeaturesResponse>(cluster, request, deadline));
  TRY_DO(client::require_no_error("change the feature levels", response.error_code, response.error_message));
  for (const auto& each : response.results) {
    TRY_DO(client::require_no_error(fmt::format("change {}", each.feature), each.error_code, each.error_message));
  }
  return {};
}

}  // namespace braid::rebalance

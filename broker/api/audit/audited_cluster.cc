// The audit rules of the APIs that move replicas and leaders, change the cluster, end transactions and promote mirrors.
#include <boost/json/array.hpp>
#include <string>
#include <utility>
#include <vector>

#include "broker/api/audit/results.h"
#include "broker/api/audited_exchange.h"
#include "broker/api/broker_address.h"
#include "broker/api/mapped.h"
#include "broker/api/node.h"
#include "broker/cluster/model/partition_state.h"
#include "broker/metadata/features.h"
#include "broker/mirror/status/mirror_report.h"
#include "broker/peer/api_versions_request.h"
#include "broker/peer/peers.h"
#include "protocol/messages/27_write_txn_markers.h"
#include "protocol/messages/34_alter_replica_log_dirs.h"
#include "protocol/messages/43_elect_leaders.h"
#include "protocol/messages/45_alter_partition_reassignments.h"
#include "protocol/messages/57_update_features.h"
#include "protocol/messages/64_unregister_broker.h"

namespace braid::broker {
namespace {
namespace audited_cluster {

/// Null on a single broker, and for an unknown partition.
const PartitionState* state_of(const MetadataImage& image, std::string_view name, std::int32_t index) {
  const TopicImage* const topic = image.find_stored(name);
  return topic == nullptr || index < 0 || index >= topic->partition_count ? nullptr : topic->partitions.find(index);
}

AuditEntry election_entry(std::int8_t type, ApiError status) {
  AuditEntry entry{.status = std::move(status)};
  entry.change["election"] = type == 0 ? "preferred" : type == 1 ? "unclean" : "unknown";
  return entry;
}

void record_election(AuditedExchange& exchange, std::string_view topic, std::int32_t index, AuditEntry entry) {
  entry.change["partition"] = index;
  const auto after = exchange.node().metadata.image();
  const PartitionState* const elected = entry.status.ok() ? state_of(*after, topic, index) : nullptr;
  if (elected != nullptr) entry.change["leader"] = elected->leader;
  if (const PartitionState* const before = state_of(exchange.before(), topic, index))
    entry.change["previous"].emplace_object()["leader"] = before->leader;
  exchange.record(topic_resource(topic), std::move(entry));
}

}  // namespace audited_cluster
}  // namespace

bool is_from_client(RequestContext& context) {
  // Brokers may share a listener and a principal with administrators, and `braid` commands have their client id. Unlike
  // every client, they send no ApiVersions, or one with their own software name.
  const ClientFacts& client = context.client;
  const bool has_identified_as_client = client.has_sent_api_versions && client.software_name != kPeerSoftwareName;
  return has_identified_as_client || context.client_id != "braid" || !context.node.metadata.clustered() ||
         client.listener != context.node.peers.listener_name() ||
         !client.permissions.allows(AclOperation::kClusterAction, kClusterResource);
}

void audit_alter_replica_log_dirs(AuditedExchange& exchange) {
  const auto request = exchange.request<protocol::AlterReplicaLogDirsRequest>();
  const auto results = exchange.response<protocol::AlterReplicaLogDirsResponse>().results;
  std::size_t next_topic = 0;
  for (const auto& directory : request.dirs) {
    for (const auto& topic : directory.topics) {
      const auto* const of_topic = result_at(results, next_topic++);
      protocol::Arena arena;
      const std::span<const std::int32_t> partitions = distinct(arena, topic.partitions);
      for (std::size_t i = 0; i < partitions.size(); ++i) {
        AuditEntry entry{.status =
                             exchange.status_of(of_topic != nullptr ? result_at(of_topic->partitions, i) : nullptr)};
        entry.change["partition"] = partitions[i];
        entry.change["log_dir"] = directory.path;
        exchange.record(topic_resource(topic.name), std::move(entry));
      }
    }
  }
}

void audit_elect_leaders(AuditedExchange& exchange) {
  using audited_cluster::election_entry, audited_cluster::record_election;
  const auto request = exchange.request<protocol::ElectLeadersRequest>();
  const auto response = exchange.response<protocol::ElectLeadersResponse>();
  bool has_results = false;
  for (const auto& topic : response.replica_election_results) {
    has_results = has_results || !topic.partition_result.empty();
    for (const auto& result : topic.partition_result)
      record_election(exchange, topic.topic, result.partition_id,
                      election_entry(request.election_type, exchange.status_of(&result)));
  }
  if (has_results) return;
  AuditEntry entry = election_entry(request.election_type, exchange.status_of(&response));
  if (request.topic_partitions) {
    for (const auto& topic : *request.topic_partitions)
      for (const std::int32_t index : topic.partitions) record_election(exchange, topic.topic, index, entry);
    return;
  }
  // Version 0 has no error for the whole request, and no partition was elected.
  if (entry.status.ok())
    entry.status.error = exchange.lacks_right(kClusterResource) ? protocol::ErrorCode::kClusterAuthorizationFailed
                                                                : protocol::ErrorCode::kElectionNotNeeded;
  exchange.record(kClusterResource, std::move(entry));
}

void audit_alter_partition_reassignments(AuditedExchange& exchange) {
  const auto topics = exchange.request<protocol::AlterPartitionReassignmentsRequest>().topics;
  const auto results = exchange.response<protocol::AlterPartitionReassignmentsResponse>().responses;
  for (std::size_t i = 0; i < topics.size(); ++i) {
    for (std::size_t place = 0; place < topics[i].partitions.size(); ++place) {
      const auto& partition = topics[i].partitions[place];
      AuditEntry entry{.status =
                           exchange.status_of(i < results.size() ? result_at(results[i].partitions, place) : nullptr)};
      entry.change["partition"] = partition.partition_index;
      if (partition.replicas) entry.change["replicas"] = broker_ids_json(*partition.replicas);
      if (!partition.replicas) entry.change["cancel"] = true;
      if (const PartitionState* const before =
              audited_cluster::state_of(exchange.before(), topics[i].name, partition.partition_index))
        entry.change["previous"].emplace_object()["replicas"] = broker_ids_json(wire_ids_of(before->replicas));
      exchange.record(topic_resource(topics[i].name), std::move(entry));
    }
  }
}

void audit_update_features(AuditedExchange& exchange) {
  const auto request = exchange.request<protocol::UpdateFeaturesRequest>();
  const auto response = exchange.response<protocol::UpdateFeaturesResponse>();
  for (const auto& update : request.feature_updates) {
    AuditEntry entry{.resource = std::string("Feature:").append(update.feature),
                     .status = exchange.status_of(&response),
                     .validate_only = request.validate_only};
    entry.change["level"] = update.max_version_level;
    if (const Feature* const feature = find_feature(update.feature))
      entry.change["previous"].emplace_object()["level"] = finalized_level(exchange.before(), *feature);
    exchange.record(std::move(entry));
  }
}

void audit_unregister_broker(AuditedExchange& exchange) {
  const auto request = exchange.request<protocol::UnregisterBrokerRequest>();
  const auto response = exchange.response<protocol::UnregisterBrokerResponse>();
  exchange.record({.resource = std::string("Broker:").append(std::to_string(request.broker_id.value)),
                   .status = exchange.status_of(&response)});
}

void audit_write_txn_markers(AuditedExchange& exchange) {
  using Response = protocol::WriteTxnMarkersResponse;
  const auto markers = exchange.request<protocol::WriteTxnMarkersRequest>().markers;
  const auto of_markers = exchange.response<Response>().markers;
  for (std::size_t i = 0; i < markers.size(); ++i) {
    using Topic = Response::WritableTxnMarkerTopicResult;
    const auto results =
        results_by_partition(i < of_markers.size() ? of_markers[i].topics : std::span<const Topic>(), &Topic::name);
    for (const auto& topic : markers[i].topics) {
      for (const std::int32_t index : topic.partition_indexes) {
        AuditEntry entry{.status = exchange.status_of(results.find({topic.name, index}))};
        entry.change["partition"] = index;
        entry.change["transaction"] = markers[i].transaction_result ? "commit" : "abort";
        entry.change["producer_id"] = markers[i].producer_id.value;
        entry.change["producer_epoch"] = markers[i].producer_epoch;
        exchange.record(topic_resource(topic.name), std::move(entry));
      }
    }
  }
}

void audit_fenced_transaction(Node& node, const ClientFacts& client, std::string_view client_id,
                              std::string_view transactional_id, protocol::ErrorCode error) {
  AuditEntry entry{.resource = audit_resource(transactional_id_resource(transactional_id))};
  // This error means that the abort is durable, and asks the client to wait for the markers.
  if (error != protocol::ErrorCode::kConcurrentTransactions) entry.status.error = error;
  entry.change["transaction"] = "abort";
  node.audit.record(audit_source(client, client_id, "InitProducerId"), entry);
}

bool is_mirror_change(RequestContext& context) {
  const protocol::Result<MirrorRequest> request = decode_mirror_request(context.body);
  if (request.has_error()) return false;
  return request->action == MirrorRequest::Action::kPromote ||
         (request->action == MirrorRequest::Action::kAbortCopies && is_from_client(context));
}

void audit_mirror(AuditedExchange& exchange) {
  const protocol::Result<MirrorRequest> request = decode_mirror_request(exchange.request_body());
  protocol::check(request.has_value(), "an audited request has been decoded before");
  const protocol::Result<MirrorResponse> response = decode_mirror_response(exchange.response_body());
  AuditEntry entry{.status = response.has_value() ? ApiError{response->error_code, response->error_message}
                                                  : exchange.unanswered()};
  if (request->action == MirrorRequest::Action::kAbortCopies) {
    exchange.set_operation("MirrorAbortTransactions");
    entry.change["producer_ids"] = boost::json::array(request->producer_ids.begin(), request->producer_ids.end());
    return exchange.record(kClusterResource, std::move(entry));
  }
  exchange.set_operation("MirrorPromote");
  if (!request->topics) return;
  for (const std::string& topic : *request->topics) exchange.record(topic_resource(topic), entry);
}

}  // namespace braid::broker

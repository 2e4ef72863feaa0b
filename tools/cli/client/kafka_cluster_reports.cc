#include "tools/cli/client/kafka_reports.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <span>
#include <utility>

#include "protocol/messages/03_metadata.h"
#include "protocol/messages/18_api_versions.h"
#include "protocol/messages/55_describe_quorum.h"

namespace braid::broker {
namespace {

struct KafkaClusterNames {
  std::string id;
  std::map<std::int32_t, std::string> brokers;  // as the Java client prints a node
};

Outcome<KafkaClusterNames> load_kafka_cluster_names(ClientSession& session) {
  const client::Deadline deadline = session.deadline();
  return session.cluster.retry(deadline, [&] -> Outcome<KafkaClusterNames> {
    TRY(client::Connection* const broker, session.cluster.any_broker(deadline));
    TRY(const auto response, broker->call<protocol::MetadataResponse>(protocol::MetadataRequest{}, deadline));
    KafkaClusterNames names{std::string(response.cluster_id.value_or("null")), {}};
    for (const auto& each : response.brokers)
      names.brokers[each.node_id.value] = fmt::format("{}:{} (id: {} rack: {} isFenced: false)", each.host, each.port,
                                                      each.node_id.value, each.rack.value_or("null"));
    return names;
  });
}

/// The usable version is the newest that both the broker and the Java client of Kafka 4.4 have.
std::string kafka_api_line(std::int16_t key, std::int16_t first, std::int16_t last) {
  const protocol::Api* const api = protocol::find_api(key);
  const std::string range = first == last ? std::to_string(first) : fmt::format("{} to {}", first, last);
  if (api == nullptr) return fmt::format("UNKNOWN({}): {}", key, range);
  std::string usable = fmt::format("usable: {}", std::min(last, api->version_max_unstable));
  if (first > api->version_max_unstable) usable = "unusable: node too new";
  if (last < api->version_min) usable = "unusable: node too old";
  return fmt::format("{}({}): {} [{}]", api->name, key, range, usable);
}

Outcome<std::string> load_kafka_api_versions(ClientSession& session, std::int32_t id) {
  const client::Deadline deadline = session.deadline().within(client::kConnectSecondsMax);
  TRY(client::Connection* const broker, session.cluster.broker(id, deadline));
  TRY(const auto response, broker->call<protocol::ApiVersionsResponse>(protocol::ApiVersionsRequest{}, deadline));
  TRY_DO(client::require_no_error("list the API versions", response.error_code));
  std::map<std::int16_t, std::string> lines;
  for (const protocol::Api& api : protocol::all_apis()) {
    const auto key = static_cast<std::int16_t>(api.key);
    if (api.on_broker) lines[key] = fmt::format("{}({}): UNSUPPORTED", api.name, key);
  }
  for (const auto& each : response.api_keys)
    lines[each.api_key] = kafka_api_line(each.api_key, each.min_version, each.max_version);
  std::string text;
  for (const auto& [key, line] : lines) text.append(text.empty() ? "(\n\t" : ",\n\t").append(line);
  return text + "\n)";
}

std::string kafka_replica_list(std::span<const protocol::DescribeQuorumResponse::ReplicaState> replicas,
                               std::span<const protocol::DescribeQuorumResponse::Node> nodes) {
  std::string list;
  for (const auto& replica : replicas) {
    list += fmt::format(R"({}{{"id": {})", list.empty() ? "" : ", ", replica.replica_id.value);
    if (!replica.replica_directory_id.unset())
      list += fmt::format(R"(, "directoryId": "{}")", to_text(replica.replica_directory_id));
    std::string endpoints;
    for (const auto& node : nodes) {
      if (node.node_id != replica.replica_id) continue;
      for (const auto& each : node.listeners)
        endpoints += fmt::format(R"({}"{}://{}")", endpoints.empty() ? "" : ", ", each.name,
                                 client::Address{std::string(each.host), each.port}.text());
    }
    list += endpoints.empty() ? "}" : fmt::format(R"(, "endpoints": [{}]}})", endpoints);
  }
  return "[" + list + "]";
}

Outcome<std::string> load_kafka_quorum(ClientSession& session, const client::Deadline& deadline) {
  using Replica = protocol::DescribeQuorumResponse::ReplicaState;
  TRY(client::Connection* const broker, session.cluster.any_broker(deadline));
  const protocol::DescribeQuorumRequest::PartitionData partition{0};
  const protocol::DescribeQuorumRequest::TopicData topic{"__cluster_metadata", {&partition, 1}};
  const protocol::DescribeQuorumRequest request{{&topic, 1}};
  TRY(const auto response, broker->call<protocol::DescribeQuorumResponse>(request, deadline));
  TRY_DO(client::require_no_error("describe the quorum", response.error_code));
  if (response.topics.empty() || response.topics[0].partitions.empty())
    return Failure{"a DescribeQuorum response lacks the metadata log"};
  const auto& quorum = response.topics[0].partitions[0];
  TRY_DO(client::require_no_error("describe the quorum", quorum.error_code));
  const auto leader = std::ranges::find(quorum.current_voters, quorum.leader_id, &Replica::replica_id);
  if (leader == quorum.current_voters.end()) return Failure{"the quorum has no leader", true};
  const auto slowest = std::ranges::min_element(quorum.current_voters, {}, &Replica::log_end_offset);
  std::int64_t lag_ms = leader->last_caught_up_timestamp - slowest->last_caught_up_timestamp;
  if (slowest != leader && std::min(leader->last_caught_up_timestamp, slowest->last_caught_up_timestamp) < 0)
    lag_ms = -1;
  return fmt::format(
      "LeaderId:               {}\nLeaderEpoch:            {}\nHighWatermark:          {}\n"
      "MaxFollowerLag:         {}\nMaxFollowerLagTimeMs:   {}\nCurrentVoters:          {}\nCurrentObservers:       "
      "{}\n",
      quorum.leader_id.value, quorum.leader_epoch, quorum.high_watermark,
      leader->log_end_offset - slowest->log_end_offset, lag_ms,
      kafka_replica_list(quorum.current_voters, response.nodes), kafka_replica_list(quorum.observers, response.nodes));
}

}  // namespace

Outcome<> report_kafka_api_versions(ClientSession& session, const KafkaReportOptions& /*options*/) {
  TRY(const KafkaClusterNames names, load_kafka_cluster_names(session));
  for (const auto& [id, broker] : names.brokers) {
    const Outcome<std::string> versions = load_kafka_api_versions(session, id);
    TRY_DO(write_output(
        fmt::format("{} -> {}\n", broker, versions.has_value() ? *versions : "ERROR: " + versions.error().message)));
  }
  return {};
}

Outcome<> report_kafka_quorum(ClientSession& session, const KafkaReportOptions& /*options*/) {
  TRY(const KafkaClusterNames names, load_kafka_cluster_names(session));
  const client::Deadline deadline = session.deadline();
  TRY(const std::string quorum, session.cluster.retry(deadline, [&] { return load_kafka_quorum(session, deadline); }));
  return write_output(fmt::format("ClusterId:              {}\n{}", names.id, quorum));
}

}  // namespace braid::broker

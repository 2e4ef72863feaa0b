#include "tools/cli/client/kafka_reports.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "broker/client/topics.h"
#include "broker/config/value.h"
#include "protocol/base/printable.h"
#include "protocol/messages/32_describe_configs.h"
#include "protocol/messages/46_list_partition_reassignments.h"
#include "protocol/messages/75_describe_topic_partitions.h"

namespace braid::broker {
namespace {

std::string kafka_id_list(std::span<const protocol::BrokerId> ids) {
  std::string text;
  for (const protocol::BrokerId id : ids) text += fmt::format("{}{}", text.empty() ? "" : ",", id.value);
  return text;
}

struct KafkaReassignment {
  std::string columns;
  std::size_t adding_count = 0;
};
using KafkaReassignments = std::map<std::pair<std::string, std::int32_t>, KafkaReassignment>;

/// Empty for a user who may not describe the cluster.
Outcome<KafkaReassignments> load_kafka_reassignments(ClientSession& session, const client::Deadline& deadline) {
  TRY(client::Connection* const controller, session.cluster.controller(deadline));
  const protocol::ListPartitionReassignmentsRequest request;
  TRY(const auto response, controller->call<protocol::ListPartitionReassignmentsResponse>(request, deadline));
  KafkaReassignments found;
  if (response.error_code == protocol::ErrorCode::kClusterAuthorizationFailed) return found;
  TRY_DO(client::require_no_error("list the reassignments", response.error_code));
  for (const auto& topic : response.topics) {
    for (const auto& each : topic.partitions) {
      found[{std::string(topic.name), each.partition_index}] = {
          fmt::format("\tAdding Replicas: {}\tRemoving Replicas: {}", kafka_id_list(each.adding_replicas),
                      kafka_id_list(each.removing_replicas)),
          each.adding_replicas.size()};
    }
  }
  return found;
}

struct KafkaPartitionText {
  std::string line;  // without the eligible leader replicas
  std::string elr_columns;
  std::int32_t leader = client::kNoLeader;
  std::size_t replication_factor = 0;  // without the replicas that a reassignment is adding
  std::size_t isr_count = 0;
};

struct KafkaTopicText {
  protocol::Uuid id;
  std::map<std::int32_t, KafkaPartitionText> partitions;
};

void add_kafka_partition(const std::string& name, const protocol::DescribeTopicPartitionsResponse::Partition& partition,
                         const KafkaReassignments& reassignments, KafkaTopicText& topic) {
  const auto found = reassignments.find({name, partition.partition_index});
  const KafkaReassignment move = found == reassignments.end() ? KafkaReassignment() : found->second;
  KafkaPartitionText& text = topic.partitions[partition.partition_index];
  text.leader = partition.leader_id.value;
  text.replication_factor =
      partition.replica_nodes.size() - std::min(move.adding_count, partition.replica_nodes.size());
  text.isr_count = partition.isr_nodes.size();
  const auto optional_ids = [](const auto& ids) { return ids ? kafka_id_list(*ids) : std::string("N/A"); };
  text.line =
      fmt::format("\tTopic: {}\tPartition: {}\tLeader: {}\tReplicas: {}\tIsr: {}{}", name, partition.partition_index,
                  partition.leader_id.value < 0 ? "none" : std::to_string(partition.leader_id.value),
                  kafka_id_list(partition.replica_nodes), kafka_id_list(partition.isr_nodes), move.columns);
  text.elr_columns = fmt::format("\tElr: {}\tLastKnownElr: {}\n", optional_ids(partition.eligible_leader_replicas),
                                 optional_ids(partition.last_known_elr));
}

/// A response is a page of the partitions, and names the one at which the next page begins.
Outcome<> load_kafka_topics(ClientSession& session, client::Names names, const KafkaReassignments& reassignments,
                            client::ResultsByName<KafkaTopicText>& results, const client::Deadline& deadline) {
  using Request = protocol::DescribeTopicPartitionsRequest;
  TRY(client::Connection* const broker, session.cluster.any_broker(deadline));
  std::vector<Request::TopicRequest> wanted;
  for (const std::string& name : names) wanted.push_back({name});
  Request request{.topics = wanted};
  std::string cursor_topic;
  client::ResultsByName<KafkaTopicText> loaded;
  while (true) {
    TRY(const auto response, broker->call<protocol::DescribeTopicPartitionsResponse>(request, deadline));
    for (const auto& listed : response.topics) {
      const std::string name(listed.name.value_or(""));
      Outcome<KafkaTopicText>& topic = loaded.try_emplace(name, KafkaTopicText{listed.topic_id, {}}).first->second;
      if (const Outcome<> valid = client::require_no_error("describe topic " + name, listed.error_code);
          valid.has_error())
        topic = valid.error();
      if (topic.has_error()) continue;
      for (const auto& partition : listed.partitions) add_kafka_partition(name, partition, reassignments, *topic);
    }
    if (!response.next_cursor) break;
    cursor_topic = response.next_cursor->topic_name;
    request.cursor = Request::Cursor{cursor_topic, response.next_cursor->partition_index};
  }
  results = std::move(loaded);
  return {};
}

std::string kafka_topic_line(const std::string& name, const client::TopicConfigs& configs, const KafkaTopicText& topic,
                             bool needs_settings) {
  std::string settings;
  for (const auto& [key, config] : configs)
    if (!config.is_built_in)
      settings += fmt::format("{}{}={}", settings.empty() ? "" : ",", key, config.value.value_or("null"));
  if (needs_settings && settings.empty()) return {};
  return fmt::format("Topic: {}\tTopicId: {}\tPartitionCount: {}\tReplicationFactor: {}\tConfigs: {}\n", name,
                     to_text(topic.id), topic.partitions.size(),
                     topic.partitions.empty() ? 0 : topic.partitions.begin()->second.replication_factor,
                     protocol::printable(settings));
}

Outcome<> print_kafka_topic(const ClientSession& session, const KafkaReportOptions& options, const std::string& name,
                            const client::TopicConfigs& configs, const KafkaTopicText& topic) {
  std::string text = options.selects_partitions() ? "" : kafka_topic_line(name, configs, topic, options.with_overrides);
  if (options.with_overrides) return write_output(text);
  const auto setting = configs.find("min.insync.replicas");
  const std::int64_t min_isr =
      parse_integer(setting == configs.end() ? "" : setting->second.value.value_or("")).value_or(1);
  for (const auto& [index, partition] : topic.partitions) {
    const bool has_leader = std::ranges::count(session.cluster.live_brokers(), partition.leader) > 0;
    if (!options.selects_partitions() || (options.unavailable && !has_leader) ||
        (options.under_replicated && partition.isr_count < partition.replication_factor) ||
        (options.under_min_isr && (!has_leader || std::cmp_less(partition.isr_count, min_isr))) ||
        (options.at_min_isr && std::cmp_equal(partition.isr_count, min_isr)))
      text += partition.line + (options.by_id ? "\tElr: N/A\tLastKnownElr: N/A\n" : partition.elr_columns);
  }
  return write_output(text);
}

std::string_view kafka_source_name(std::int8_t source) {
  constexpr auto kNames =
      std::to_array<std::string_view>({"UNKNOWN", "DYNAMIC_TOPIC_CONFIG", "DYNAMIC_BROKER_CONFIG",
                                       "DYNAMIC_DEFAULT_BROKER_CONFIG", "STATIC_BROKER_CONFIG", "DEFAULT_CONFIG"});
  return kNames[source > 0 && source < std::ssize(kNames) ? static_cast<std::size_t>(source) : 0];
}

/// The lines of the keys from one origin, or of all keys.
Outcome<std::string> load_kafka_config_lines(ClientSession& session, client::ConfigResourceType type,
                                             const std::string& name, std::optional<client::ConfigOrigin> origin,
                                             const client::Deadline& deadline) {
  const std::optional<std::int32_t> id = client::config_broker_of(type, name);
  TRY(client::Connection* const broker,
      id ? session.cluster.broker(*id, deadline) : session.cluster.any_broker(deadline));
  using Request = protocol::DescribeConfigsRequest;
  const Request::DescribeConfigsResource resource{static_cast<std::int8_t>(type), name, std::nullopt};
  const Request request{.resources = {&resource, 1}, .include_synonyms = true};
  TRY(const auto response, broker->call<protocol::DescribeConfigsResponse>(request, deadline));
  if (response.results.size() != 1) return Failure{"a DescribeConfigs response lacks the resource"};
  const auto& result = response.results.front();
  TRY_DO(client::require_no_error("describe " + client::config_resource_text(type, name), result.error_code,
                                  result.error_message));
  std::map<std::string_view, std::string> lines;
  for (const auto& config : result.configs) {
    if (origin && config.config_source != static_cast<std::int8_t>(*origin)) continue;
    std::string synonyms;
    for (const auto& each : config.synonyms)
      synonyms += fmt::format("{}{}:{}={}", synonyms.empty() ? "" : ", ", kafka_source_name(each.source), each.name,
                              each.value.value_or("null"));
    lines[config.name] = fmt::format("  {}={} sensitive={} synonyms={{{}}}", config.name, config.value.value_or("null"),
                                     config.is_sensitive, synonyms);
  }
  std::string text;
  for (const auto& [key, line] : lines) text.append(protocol::printable(line)).append("\n");
  return text;
}

Outcome<bool> kafka_entity_exists(ClientSession& session, client::ConfigResourceType type, const std::string& name) {
  if (type == client::ConfigResourceType::kBroker)
    return std::ranges::count(session.cluster.live_brokers(), client::config_broker_of(type, name).value_or(-1)) > 0;
  const auto topic = session.find_topic(name);
  if (topic.has_error() && topic.error().code != protocol::ErrorCode::kUnknownTopicOrPartition) return topic.error();
  return topic.has_value();
}

}  // namespace

Outcome<> report_kafka_topics(ClientSession& session, const KafkaReportOptions& options) {
  const client::Deadline first = session.deadline();
  TRY(const KafkaReassignments reassignments,
      session.cluster.retry(first, [&] { return load_kafka_reassignments(session, first); }));
  for (const client::Names batch : batches_of(options.names)) {
    const client::Deadline deadline = session.deadline();
    const auto configs = client::describe_topic_configs(session.cluster, batch, deadline);
    const auto topics = session.cluster.retry_each<KafkaTopicText>(
        client::successful_names(configs), deadline, [&](client::Names left, auto& results) {
          return load_kafka_topics(session, left, reassignments, results, deadline);
        });
    for (const std::string& name : batch) {
      if (configs.at(name).has_error()) return configs.at(name).error();
      if (topics.at(name).has_error()) return topics.at(name).error();
      TRY_DO(print_kafka_topic(session, options, name, *configs.at(name), *topics.at(name)));
    }
  }
  return {};
}

Outcome<> report_kafka_configs(ClientSession& session, const KafkaReportOptions& options) {
  using enum client::ConfigOrigin;
  const bool is_topic = options.type == client::ConfigResourceType::kTopic;
  const std::string_view entity = is_topic ? "topic" : "broker";
  const std::string name = options.names.empty() ? "" : options.names.front();
  std::string title = "Default configs for brokers in the cluster are:\n";
  std::optional<client::ConfigOrigin> origin = kCluster;
  if (!name.empty()) {
    if (!is_topic && !client::config_broker_of(options.type, name))
      return Failure{"the name of a broker is its id, not " + name};
    TRY(const bool exists, kafka_entity_exists(session, options.type, name));
    if (!exists)
      return write_output(fmt::format("The {} '{}' doesn't exist and doesn't have dynamic config.\n", entity, name));
    title = fmt::format("{} configs for {} {} are:\n", options.all ? "All" : "Dynamic", entity, name);
    origin = is_topic ? kTopic : kBroker;
  }
  if (options.all) origin.reset();
  const client::Deadline deadline = session.deadline();
  TRY(const std::string lines, session.cluster.retry(deadline, [&] {
    return load_kafka_config_lines(session, options.type, name, origin, deadline);
  }));
  return write_output(title + lines);
}

}  // namespace braid::broker

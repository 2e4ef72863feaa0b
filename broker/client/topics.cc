#include "broker/client/topics.h"

#include <fmt/core.h>

#include <algorithm>

#include "broker/client/changes.h"
#include "broker/client/configs.h"
#include "broker/client/offsets.h"
#include "protocol/messages/03_metadata.h"
#include "protocol/messages/19_create_topics.h"
#include "protocol/messages/20_delete_topics.h"
#include "protocol/messages/37_create_partitions.h"

namespace braid::client {

using protocol::ErrorCode;

namespace {

/// Calls `change` with as many names at a time as Kafka takes in one request, if each gets `partitions_each`.
template <class Change>
ResultsByName<> change_in_steps(Names names, std::int64_t partitions_each, const Change& change) {
  const std::int64_t assumed = partitions_each > 0 ? partitions_each : kAssumedDefaultPartitions;
  const auto step = static_cast<std::size_t>(std::max<std::int64_t>(kNewPartitionsPerRequest / assumed, 1));
  ResultsByName<> results;
  for (std::size_t first = 0; first < names.size(); first += step)
    results.merge(change(names.subspan(first, std::min(step, names.size() - first))));
  return results;
}

ResultsByName<> add_partitions(Cluster& cluster, Names names, std::int32_t count, bool validate_only,
                               const Deadline& deadline) {
  using Request = protocol::CreatePartitionsRequest;
  const auto attempt = [&](Names left, ResultsByName<>& results) -> Outcome<> {
    std::vector<Request::CreatePartitionsTopic> topics;
    for (const std::string& name : left) topics.push_back({.name = name, .count = count, .assignments = std::nullopt});
    const Request request{.topics = topics, .timeout_ms = timeout_ms_of(deadline), .validate_only = validate_only};
    TRY(const auto response, send_change<protocol::CreatePartitionsResponse>(cluster, request, deadline));
    for (const auto& each : response.results)
      results.emplace(each.name, require_changed(fmt::format("add partitions to {}", each.name), each));
    return {};
  };
  return change_in_steps(names, count, [&](Names some) { return cluster.retry_each<void>(some, deadline, attempt); });
}

TopicConfigs to_topic_configs(const ConfigValues& values) {
  TopicConfigs configs;
  for (const auto& [key, each] : values)
    configs[key] = {each.value, each.origin == ConfigOrigin::kTopic, each.origin == ConfigOrigin::kDefault};
  return configs;
}

/// Brokers learn of a change one by one, and the next command may ask any of them. Unreachable ones are passed over.
void require_known_everywhere(Cluster& cluster, ResultsByName<TopicMetadata>& topics, const Deadline& deadline) {
  const std::vector<std::string> names = successful_names(topics);
  if (names.empty()) return;
  std::vector<protocol::MetadataRequestTopic> wanted;
  wanted.reserve(names.size());
  for (const std::string& name : names) wanted.push_back({.name = name});
  const protocol::MetadataRequest request{.topics = wanted, .allow_auto_topic_creation = false};
  for (const std::int32_t id : cluster.live_brokers()) {
    const Deadline limit = deadline.within(kMetadataSecondsMax);
    const auto connection = cluster.broker(id, limit);
    if (connection.has_error()) continue;
    const auto response = (*connection)->call<protocol::MetadataResponse>(request, limit);
    if (response.has_error()) continue;
    std::map<std::string_view, std::size_t> counts;
    for (const auto& known : response->topics) counts[known.name.value_or("")] = known.partitions.size();
    for (auto& [name, topic] : topics)
      if (topic.has_value() && counts[name] < topic->partitions.size())
        topic = Failure{fmt::format("broker {} does not know all partitions of {} yet", id, name), true};
  }
}

}  // namespace

Outcome<> create_topic(Cluster& cluster, const NewTopic& topic, const Deadline& deadline) {
  return create_topics(cluster, {&topic.name, 1}, topic, deadline).at(topic.name);
}

ResultsByName<> create_topics(Cluster& cluster, Names names, const NewTopic& model, const Deadline& deadline) {
  using Request = protocol::CreateTopicsRequest;
  std::vector<Request::CreatableTopicConfig> configs;
  configs.reserve(model.configs.size());
  for (const auto& [key, value] : model.configs) configs.push_back({key, value});
  std::vector<std::vector<protocol::BrokerId>> replicas(model.assignment.size());
  std::vector<Request::CreatableReplicaAssignment> assignments;
  for (std::size_t i = 0; i < replicas.size(); ++i) {
    for (const std::int32_t id : model.assignment[i]) replicas[i].emplace_back(id);
    assignments.push_back({static_cast<std::int32_t>(i), replicas[i]});
  }
  const auto attempt = [&](Names left, ResultsByName<>& results) -> Outcome<> {
    std::vector<Request::CreatableTopic> topics;
    for (const std::string& name : left)
      topics.push_back({name, model.partitions, model.replication_factor, assignments, configs});
    const Request request{.topics = topics, .timeout_ms = timeout_ms_of(deadline)};
    TRY(const auto response, send_change<protocol::CreateTopicsResponse>(cluster, request, deadline));
    for (const auto& each : response.topics)
      results.emplace(each.name, require_changed(fmt::format("create topic {}", each.name), each));
    return {};
  };
  return change_in_steps(names, assignments.empty() ? model.partitions : std::ssize(assignments),
                         [&](Names some) { return cluster.retry_each<void>(some, deadline, attempt); });
}

ResultsByName<TopicMetadata> find_topics(Cluster& cluster, Names names, const Deadline& deadline) {
  const auto attempt = [&](Names left, ResultsByName<TopicMetadata>& topics) -> Outcome<> {
    TRY(topics, cluster.topics(left, IfMissing::kFail, deadline));
    return {};
  };
  return cluster.retry_each<TopicMetadata>(names, deadline, attempt);
}

ResultsByName<TopicMetadata> await_topics(Cluster& cluster, Names names, std::int32_t partitions_min,
                                          const Deadline& deadline) {
  const auto attempt = [&](Names left, ResultsByName<TopicMetadata>& topics) -> Outcome<> {
    TRY(topics, cluster.topics(left, IfMissing::kRetry, deadline));
    for (auto& [name, topic] : topics)
      if (topic.has_value() && topic->partition_count() < partitions_min)
        topic = topic->no_leader(topic->partition_count());
    require_known_everywhere(cluster, topics, deadline);
    for (const auto& [name, ends] : list_offsets_once(cluster, topics, all_partitions_of(topics), {}, deadline))
      if (ends.has_error()) topics.at(name) = ends.error();
    return {};
  };
  return cluster.retry_each<TopicMetadata>(names, deadline, attempt);
}

Outcome<> alter_topic(Cluster& cluster, const std::string& name, const TopicChange& change, const Deadline& deadline) {
  return alter_topics(cluster, {&name, 1}, change, deadline).at(name);
}

ResultsByName<> alter_topics(Cluster& cluster, Names names, const TopicChange& change, const Deadline& deadline) {
  ConfigEdits edits(change.set.begin(), change.set.end());
  Outcome<> consistent;
  for (const std::string& key : change.remove)
    if (!edits.try_emplace(key).second && change.set.contains(key))
      consistent = Failure{"the key " + key + " is both set and deleted"};
  ResultsByName<> results;
  for (const std::string& name : names) results.emplace(name, consistent);
  // Each step covers the topics that have passed the ones before it.
  const auto record = [&results](const ResultsByName<>& step) {
    for (const auto& [name, result] : step) results.at(name) = result;
  };
  if (change.partitions && !edits.empty())
    record(add_partitions(cluster, successful_names(results), *change.partitions, /*validate_only=*/true, deadline));
  if (!edits.empty())
    record(alter_configs(cluster, ConfigResourceType::kTopic, successful_names(results), edits, /*validate_only=*/false,
                         deadline));
  if (change.partitions)
    record(add_partitions(cluster, successful_names(results), *change.partitions, /*validate_only=*/false, deadline));
  return results;
}

Outcome<std::vector<Outcome<std::string>>> delete_topics(Cluster& cluster, Names names, const Deadline& deadline) {
  bool has_response = false;
  const auto attempt = [&](Names left, ResultsByName<std::string>& results) -> Outcome<> {
    const std::vector<std::string_view> views = views_of(left);
    const protocol::DeleteTopicsRequest request{.topic_names = views, .timeout_ms = timeout_ms_of(deadline)};
    TRY(const auto response, send_change<protocol::DeleteTopicsResponse>(cluster, request, deadline));
    has_response = true;
    for (const auto& each : response.responses) {
      const Outcome<> deleted = require_changed(fmt::format("delete topic {}", each.name.value_or("")), each);
      const Outcome<std::string> effects = std::string(each.error_message.value_or(""));
      results.emplace(each.name.value_or(""), deleted.has_value() ? effects : deleted.error());
    }
    return {};
  };
  const ResultsByName<std::string> results = cluster.retry_each<std::string>(names, deadline, attempt);
  if (!has_response && !names.empty()) return results.at(names.front()).error();
  std::vector<Outcome<std::string>> ordered;
  for (const std::string& name : names) ordered.push_back(results.at(name));
  return ordered;
}

Outcome<std::vector<Outcome<TopicConfigs>>> describe_topic_configs_on(Connection& broker,
                                                                      std::span<const std::string> names,
                                                                      const Deadline& deadline) {
  TRY(const auto results, describe_configs_on(broker, ConfigResourceType::kTopic, names, deadline));
  std::vector<Outcome<TopicConfigs>> described;
  for (const Outcome<ConfigValues>& result : results)
    described.push_back(result.has_value() ? Outcome<TopicConfigs>(to_topic_configs(*result)) : result.error());
  return described;
}

Outcome<TopicConfigs> describe_topic_configs(Cluster& cluster, const std::string& name, const Deadline& deadline) {
  TRY(const ConfigValues values, describe_configs(cluster, ConfigResourceType::kTopic, name, deadline));
  return to_topic_configs(values);
}

ResultsByName<TopicConfigs> describe_topic_configs(Cluster& cluster, Names names, const Deadline& deadline) {
  const auto attempt = [&](Names left, ResultsByName<TopicConfigs>& results) -> Outcome<> {
    TRY(Connection* const live, cluster.any_broker(deadline));
    TRY(auto described, describe_topic_configs_on(*live, left, deadline));
    for (std::size_t i = 0; i < left.size(); ++i) results.emplace(left[i], std::move(described[i]));
    return {};
  };
  return cluster.retry_each<TopicConfigs>(names, deadline, attempt);
}

}  // namespace braid::client

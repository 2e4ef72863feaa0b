#include "broker/client/topics.h"

#include <fmt/core.h>

#include <algorithm>

#include "broker/client/offsets.h"
#include "protocol/messages/03_metadata.h"
#include "protocol/messages/19_create_topics.h"
#include "protocol/messages/20_delete_topics.h"
#include "protocol/messages/32_describe_configs.h"
#include "protocol/messages/37_create_partitions.h"
#include "protocol/messages/44_incremental_alter_configs.h"

namespace braid::client {

using protocol::ErrorCode;

namespace {

constexpr std::int8_t kTopicResource = 2;
constexpr const char* kOutcomeUnknown = "; the change may still have been applied";

std::int32_t timeout_ms_of(const Deadline& deadline) {
  constexpr double kTimeoutSecondsMax = 3600;
  return static_cast<std::int32_t>(std::clamp(deadline.seconds_left(), 1.0, kTimeoutSecondsMax) * 1000);
}

template <class Response, class Request>
Outcome<Response> send_change(Cluster& cluster, const Request& request, const Deadline& deadline) {
  TRY(Connection* const controller, cluster.controller(deadline));
  Outcome<Response> response = controller->call<Response>(request, deadline);
  if (response.has_error() && response.error().retriable) return Failure{response.error().message + kOutcomeUnknown};
  return response;
}

/// Only errors that show that nothing was changed are retriable.
template <class Result>
Outcome<> require_changed(const std::string& action, const Result& result) {
  const Outcome<> outcome = require_no_error(action, result.error_code, result.error_message);
  if (outcome.has_value()) return {};
  Failure failure = outcome.error();
  failure.retriable = failure.code == ErrorCode::kNotController || failure.code == ErrorCode::kThrottlingQuotaExceeded;
  if (failure.code == ErrorCode::kRequestTimedOut) failure.message += kOutcomeUnknown;
  return failure;
}

template <class Results>
Outcome<> require_one_changed(const std::string& action, const Results& results) {
  if (results.size() != 1)
    return Failure{fmt::format("cannot {}: the response has {} results", action, results.size())};
  return require_changed(action, results.front());
}

Outcome<> add_partitions(Cluster& cluster, const std::string& name, std::int32_t count, bool validate_only,
                         const Deadline& deadline) {
  using Request = protocol::CreatePartitionsRequest;
  const Request::CreatePartitionsTopic topic{.name = name, .count = count, .assignments = std::nullopt};
  return cluster.retry(deadline, [&]() -> Outcome<> {
    const Request request{.topics = {&topic, 1}, .timeout_ms = timeout_ms_of(deadline), .validate_only = validate_only};
    TRY(const auto response, send_change<protocol::CreatePartitionsResponse>(cluster, request, deadline));
    return require_one_changed("add partitions to " + name, response.results);
  });
}

Outcome<> alter_configs(Cluster& cluster, const std::string& name, const TopicChange& change,
                        const Deadline& deadline) {
  using Request = protocol::IncrementalAlterConfigsRequest;
  constexpr std::int8_t kDeleteOperation = 1;
  std::vector<Request::AlterableConfig> configs;
  configs.reserve(change.set.size() + change.remove.size());
  for (const auto& [key, value] : change.set) configs.push_back({.name = key, .value = value});
  for (const std::string& key : change.remove)
    configs.push_back({.name = key, .config_operation = kDeleteOperation, .value = std::nullopt});
  const Request::AlterConfigsResource resource{
      .resource_type = kTopicResource, .resource_name = name, .configs = configs};
  const Request request{.resources = {&resource, 1}};
  return cluster.retry(deadline, [&]() -> Outcome<> {
    TRY(const auto response, send_change<protocol::IncrementalAlterConfigsResponse>(cluster, request, deadline));
    return require_one_changed("configure topic " + name, response.responses);
  });
}

/// Brokers learn of a change one by one, and the next command may ask any of them. Unreachable ones are passed over.
Outcome<> require_known_everywhere(Cluster& cluster, const TopicMetadata& topic, const Deadline& deadline) {
  const protocol::MetadataRequestTopic wanted{.name = topic.name};
  const protocol::MetadataRequest request{.topics = std::span(&wanted, 1), .allow_auto_topic_creation = false};
  for (const std::int32_t id : cluster.live_brokers()) {
    const Deadline limit = deadline.within(kMetadataSecondsMax);
    const auto connection = cluster.broker(id, limit);
    if (connection.has_error()) continue;
    const auto response = (*connection)->call<protocol::MetadataResponse>(request, limit);
    if (response.has_error()) continue;
    if (response->topics.empty() || response->topics.front().partitions.size() < topic.partitions.size())
      return Failure{fmt::format("broker {} does not know all partitions of {} yet", id, topic.name), true};
  }
  return {};
}

}  // namespace

Outcome<> create_topic(Cluster& cluster, const NewTopic& topic, const Deadline& deadline) {
  using Request = protocol::CreateTopicsRequest;
  std::vector<Request::CreatableTopicConfig> configs;
  configs.reserve(topic.configs.size());
  for (const auto& [key, value] : topic.configs) configs.push_back({key, value});
  std::vector<std::vector<protocol::BrokerId>> replicas(topic.assignment.size());
  std::vector<Request::CreatableReplicaAssignment> assignments;
  for (std::size_t i = 0; i < replicas.size(); ++i) {
    for (const std::int32_t id : topic.assignment[i]) replicas[i].emplace_back(id);
    assignments.push_back({static_cast<std::int32_t>(i), replicas[i]});
  }
  const Request::CreatableTopic wanted{topic.name, topic.partitions, topic.replication_factor, assignments, configs};
  return cluster.retry(deadline, [&]() -> Outcome<> {
    const Request request{.topics = {&wanted, 1}, .timeout_ms = timeout_ms_of(deadline)};
    TRY(const auto response, send_change<protocol::CreateTopicsResponse>(cluster, request, deadline));
    return require_one_changed("create topic " + topic.name, response.topics);
  });
}

Outcome<TopicMetadata> await_topic(Cluster& cluster, const std::string& name, std::int32_t partitions_min,
                                   const Deadline& deadline) {
  return cluster.retry(deadline, [&]() -> Outcome<TopicMetadata> {
    TRY(TopicMetadata topic, cluster.topic(name, IfMissing::kRetry, deadline));
    if (topic.partition_count() < partitions_min) return topic.no_leader(topic.partition_count());
    TRY_DO(require_known_everywhere(cluster, topic, deadline));
    PartitionOffsets ends;
    for (const auto& [id, led] : topic.by_leader(topic.all_partitions())) {
      if (id == kNoLeader) return topic.no_leader(led.front());
      TRY(Connection* const leader, cluster.broker(id, deadline));
      TRY_DO(list_offsets_on(*leader, name, led, {}, ends, deadline));
    }
    return topic;
  });
}

Outcome<> alter_topic(Cluster& cluster, const std::string& name, const TopicChange& change, const Deadline& deadline) {
  const bool alters_configs = !change.set.empty() || !change.remove.empty();
  if (change.partitions && alters_configs) {
    TRY_DO(add_partitions(cluster, name, *change.partitions, /*validate_only=*/true, deadline));
  }
  if (alters_configs) {
    TRY_DO(alter_configs(cluster, name, change, deadline));
  }
  if (!change.partitions) return {};
  return add_partitions(cluster, name, *change.partitions, /*validate_only=*/false, deadline);
}

Outcome<std::vector<Outcome<>>> delete_topics(Cluster& cluster, std::span<const std::string> names,
                                              const Deadline& deadline) {
  std::map<std::string_view, Outcome<>> results;
  const Outcome<> finished = cluster.retry(deadline, [&]() -> Outcome<> {
    std::vector<std::string_view> left;
    for (const std::string& name : names)
      if (!results.contains(name) && std::ranges::count(left, name) == 0) left.emplace_back(name);
    const protocol::DeleteTopicsRequest request{.topic_names = left, .timeout_ms = timeout_ms_of(deadline)};
    TRY(const auto response, send_change<protocol::DeleteTopicsResponse>(cluster, request, deadline));
    Outcome<> attempt;
    for (const auto& result : response.responses) {
      const auto name = std::ranges::find(left, result.name.value_or(""));
      if (name == left.end()) return Failure{"a DeleteTopics response has a topic that was not requested"};
      Outcome<> deleted = require_changed(fmt::format("delete topic {}", *name), result);
      (deleted.has_error() && deleted.error().retriable ? attempt : results[*name]) = std::move(deleted);
    }
    return attempt;
  });
  if (finished.has_error() && results.empty()) return finished.error();
  const Failure unanswered = finished.has_error() ? finished.error() : Failure{"a DeleteTopics response omits a topic"};
  std::vector<Outcome<>> ordered;
  for (const std::string& name : names) ordered.push_back(results.contains(name) ? results[name] : unanswered);
  return ordered;
}

Outcome<std::vector<Outcome<TopicConfigs>>> describe_topic_configs_on(Connection& broker,
                                                                      std::span<const std::string> names,
                                                                      const Deadline& deadline) {
  using Request = protocol::DescribeConfigsRequest;
  constexpr std::int8_t kDynamicTopicSource = 1;
  constexpr std::int8_t kDefaultSource = 5;
  std::vector<Request::DescribeConfigsResource> resources;
  std::vector<Outcome<TopicConfigs>> described;
  std::map<std::string_view, std::size_t> places;
  for (const std::string& name : names) {
    places[name] = resources.size();
    resources.push_back({kTopicResource, name, std::nullopt});
    described.emplace_back(Failure{"a DescribeConfigs response lacks the topic " + name});
  }
  const Request request{.resources = resources};
  TRY(const auto response,
      broker.call<protocol::DescribeConfigsResponse>(request, deadline.within(kRequestSecondsMax)));
  for (const auto& result : response.results) {
    const auto place = places.find(result.resource_name);
    if (place == places.end()) return Failure{"a DescribeConfigs response has a topic that was not requested"};
    const std::string& name = names[place->second];
    Outcome<TopicConfigs>& configs = described[place->second];
    if (result.error_code == ErrorCode::kUnknownTopicOrPartition) {
      configs = Failure{"topic " + name + " does not exist", false, result.error_code};
    } else if (result.error_code != ErrorCode::kNone) {
      configs =
          require_no_error("describe the configuration of " + name, result.error_code, result.error_message).error();
    } else {
      configs = TopicConfigs();
      for (const auto& config : result.configs)
        (*configs)[std::string(config.name)] = {std::optional<std::string>(config.value),
                                                config.config_source == kDynamicTopicSource,
                                                config.config_source == kDefaultSource};
    }
  }
  return described;
}

Outcome<TopicConfigs> describe_topic_configs(Cluster& cluster, const std::string& name, const Deadline& deadline) {
  return cluster.retry(deadline, [&]() -> Outcome<TopicConfigs> {
    TRY(Connection* const live, cluster.any_broker(deadline));
    TRY(auto described, describe_topic_configs_on(*live, {&name, 1}, deadline));
    return std::move(described.front());
  });
}

}  // namespace braid::client

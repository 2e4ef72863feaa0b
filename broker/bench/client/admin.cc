#include "broker/bench/client/admin.h"

#include <fmt/core.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/bench/client/load.h"
#include "protocol/messages/02_list_offsets.h"
#include "protocol/messages/03_metadata.h"
#include "protocol/messages/10_find_coordinator.h"
#include "protocol/messages/18_api_versions.h"
#include "protocol/messages/19_create_topics.h"
#include "protocol/messages/20_delete_topics.h"
#include "protocol/messages/37_create_partitions.h"
#include "protocol/messages/44_incremental_alter_configs.h"

namespace braid::bench {
namespace {

using protocol::ApiKey;
using protocol::ErrorCode;

struct VersionRange {
  ApiKey key;
  std::int16_t first;
  std::int16_t last;
};

/// The versions that this client speaks. All of them identify topics by name.
constexpr VersionRange kClientVersions[] = {
    {ApiKey::kProduce, 3, 12},         {ApiKey::kFetch, 4, 12},
    {ApiKey::kListOffsets, 1, 7},      {ApiKey::kMetadata, 4, 9},
    {ApiKey::kCreateTopics, 2, 7},     {ApiKey::kDeleteTopics, 1, 5},
    {ApiKey::kCreatePartitions, 0, 3}, {ApiKey::kIncrementalAlterConfigs, 0, 1},
    {ApiKey::kFindCoordinator, 1, 3},  {ApiKey::kEndTxn, 1, 5},
};

Address address_of(const protocol::MetadataResponseBroker& broker, const Address& listed_by) {
  return {std::string(broker.host), static_cast<std::uint16_t>(broker.port), listed_by.security};
}

std::int32_t timeout_ms_of(const Deadline& deadline) {
  constexpr double kTimeoutSecondsMax = 3600;
  return static_cast<std::int32_t>(std::clamp(deadline.seconds_left(), 1.0, kTimeoutSecondsMax) *
                                   kMillisecondsPerSecond);
}

/// A secured listener accepts a connection from a plaintext client, and then closes it without a reason.
Failure with_security_hint(Failure failure, const Address& address, const Deadline& deadline) {
  const bool plaintext = address.security.tls == nullptr && address.security.sasl == nullptr;
  if (plaintext && failure.retriable && connect_to(address, deadline).has_value())
    failure.message += "; a listener with TLS or SASL needs --command-config";
  return failure;
}

/// Checks the response to a request for one topic.
template <class Results>
Outcome<> require_one_success(const std::string& action, const Results& results) {
  if (results.size() != 1)
    return Failure{fmt::format("cannot {}: the response has {} results", action, results.size())};
  return require_no_error(action, results[0].error_code, results[0].error_message);
}

}  // namespace

template <class Response, class Request>
Outcome<Response> Admin::call(const Address& address, const Request& request, const Deadline& deadline) {
  TRY(const std::int16_t version, version_of(static_cast<ApiKey>(Request::kApiKey)));
  TRY(frame_, round_trip(address, prepare(request, version), deadline));
  arena_.reset();
  return decode_response<Response>(frame_, version, arena_);
}

Outcome<std::int16_t> Admin::version_of(ApiKey key) const {
  if (const auto found = versions_.find(key); found != versions_.end()) return found->second;
  return Failure{fmt::format("the broker supports no compatible version of {}",
                             protocol::find_api(static_cast<std::int16_t>(key))->name)};
}

Outcome<> Admin::connect(const Address& bootstrap, const Deadline& deadline) {
  versions_ = {{ApiKey::kApiVersions, std::int16_t{0}}};
  const auto supported = call<protocol::ApiVersionsResponse>(bootstrap, protocol::ApiVersionsRequest{}, deadline);
  if (supported.has_error()) return with_security_hint(supported.error(), bootstrap, deadline);
  TRY_DO(require_no_error("negotiate API versions", supported->error_code));
  for (const auto& theirs : supported->api_keys)
    for (const VersionRange& ours : kClientVersions)
      if (static_cast<std::int16_t>(ours.key) == theirs.api_key && ours.first <= theirs.max_version &&
          theirs.min_version <= ours.last)
        versions_[ours.key] = std::min(ours.last, theirs.max_version);

  TRY_DO(find_brokers(bootstrap, deadline));
  if (const auto socket = connect_to(controller_, deadline); socket.has_error())
    return Failure{socket.error().message + " (the address is from the broker's advertised.listeners)"};
  return {};
}

Outcome<> Admin::find_brokers(const Address& address, const Deadline& deadline) {
  const auto cluster = call<protocol::MetadataResponse>(address, protocol::MetadataRequest{}, deadline);
  if (cluster.has_error()) return with_security_hint(cluster.error(), address, deadline);
  if (cluster->brokers.empty()) return Failure{"the cluster has no live broker"};
  controller_ = address;
  for (const auto& broker : cluster->brokers) {
    brokers_[broker.node_id.value] = address_of(broker, address);
    if (broker.node_id == cluster->controller_id) controller_ = address_of(broker, address);
  }
  return {};
}

Outcome<> Admin::find_live_broker(const Deadline& deadline) {
  if (!is_cluster()) return {};
  const auto responds = [this](const Address& address) {
    return call<protocol::MetadataResponse>(address, protocol::MetadataRequest{},
                                            Deadline(kMetadataSecondsMax).uninterruptible())
        .has_value();
  };
  if (responds(controller_)) return {};
  for (const auto& [id, address] : brokers_) {
    TRY_DO(deadline.check("a live broker"));
    if (address.text() == controller_.text() || !responds(address)) continue;
    controller_ = address;  // any broker accepts administrative requests
    return {};
  }
  return Failure{"no broker of the cluster responds"};
}

Outcome<> Admin::refresh_leaders(Topic& topic, const Deadline& deadline) {
  return deadline.poll("partition leaders", [&]() -> Outcome<bool> {
    TRY_DO(find_live_broker(deadline));
    Outcome<bool> found = find_leaders(topic, deadline);
    if (found.has_error() && found.error().retriable && is_cluster()) return false;
    return found;
  });
}

Outcome<> Admin::await_transaction_log(const Deadline& deadline) {
  constexpr std::int8_t kTransactionKey = 1;
  const protocol::FindCoordinatorRequest request{.key = "braid-bench", .key_type = kTransactionKey};
  return deadline.poll("the transaction coordinator", [&]() -> Outcome<bool> {
    TRY(const auto response, call<protocol::FindCoordinatorResponse>(controller_, request, deadline));
    if (is_retriable(response.error_code)) return false;
    TRY_DO(require_no_error("find the transaction coordinator", response.error_code, response.error_message));
    return true;
  });
}

Outcome<Topic> Admin::create_topic(const NewTopic& wanted, const Deadline& deadline) {
  TRY_DO(request_topic(wanted, deadline));
  return await_topic(wanted, deadline);
}

Outcome<> Admin::request_topic(const NewTopic& wanted, const Deadline& deadline) {
  TRY_DO(version_of(ApiKey::kDeleteTopics));
  TRY_DO(send_create_topics(wanted, deadline.uninterruptible()));  // or the cleanup could overtake the creation
  for (std::int32_t count = kPartitionsPerRequestMax; count < wanted.partitions; count += kPartitionsPerRequestMax) {
    TRY_DO(grow_topic(wanted.name, std::min(wanted.partitions, count + kPartitionsPerRequestMax), deadline));
  }
  return {};
}

Outcome<Topic> Admin::await_topic(const NewTopic& wanted, const Deadline& deadline) {
  Topic topic{.name = wanted.name, .partition_count = wanted.partitions};
  TRY(topic.produce_version, version_of(ApiKey::kProduce));
  TRY(topic.fetch_version, version_of(ApiKey::kFetch));
  TRY_DO(refresh_leaders(topic, deadline));
  TRY_DO(offsets(topic, Position::kLatest, deadline));
  return topic;
}

Outcome<> Admin::send_create_topics(const NewTopic& wanted, const Deadline& deadline) {
  std::vector<protocol::CreateTopicsRequest::CreatableTopicConfig> configs;
  configs.reserve(wanted.configs.size());
  for (const auto& [key, value] : wanted.configs) configs.push_back({key, value});
  const protocol::CreateTopicsRequest::CreatableTopic topic{
      .name = wanted.name,
      .num_partitions = std::min(wanted.partitions, kPartitionsPerRequestMax),
      .replication_factor = wanted.replication_factor,
      .configs = configs};
  const protocol::CreateTopicsRequest request{.topics = {&topic, 1}, .timeout_ms = timeout_ms_of(deadline)};
  own_topics_.insert(wanted.name);  // until the broker refuses it, the topic may exist
  TRY(const auto response, call<protocol::CreateTopicsResponse>(controller_, request, deadline));
  for (const auto& result : response.topics)
    if (result.error_code != ErrorCode::kNone && result.error_code != ErrorCode::kRequestTimedOut)
      own_topics_.erase(wanted.name);
  return require_one_success("create topic " + wanted.name, response.topics);
}

Outcome<> Admin::grow_topic(const std::string& name, std::int32_t partitions, const Deadline& deadline) {
  const protocol::CreatePartitionsRequest::CreatePartitionsTopic topic{
      .name = name, .count = partitions, .assignments = std::nullopt};
  const protocol::CreatePartitionsRequest request{.topics = {&topic, 1}, .timeout_ms = timeout_ms_of(deadline)};
  TRY(const auto response, call<protocol::CreatePartitionsResponse>(controller_, request, deadline));
  return require_one_success("add partitions to " + name, response.results);
}

Outcome<bool> Admin::find_leaders(Topic& topic, const Deadline& deadline) {
  const protocol::MetadataRequestTopic wanted{.name = topic.name};
  const protocol::MetadataRequest request{.topics = std::span(&wanted, 1), .allow_auto_topic_creation = false};
  TRY(const auto response, call<protocol::MetadataResponse>(controller_, request, deadline));
  if (response.topics.empty() || is_retriable(response.topics[0].error_code)) return false;
  TRY_DO(require_no_error("describe topic " + topic.name, response.topics[0].error_code));
  topic.leaders.clear();
  std::size_t led = 0;
  for (const auto& broker : response.brokers) {
    Leader leader{.address = address_of(broker, controller_)};
    for (const auto& partition : response.topics[0].partitions)
      if (partition.leader_id == broker.node_id && topic.has_partition(partition.partition_index))
        leader.partitions.push_back(partition.partition_index);
    std::ranges::sort(leader.partitions);
    led += leader.partitions.size();
    if (!leader.partitions.empty()) topic.leaders.push_back(std::move(leader));
  }
  return std::cmp_equal(led, topic.partition_count);
}

Outcome<> Admin::set_configs(const Topic& topic, const Settings& configs, const Deadline& deadline) {
  using Request = protocol::IncrementalAlterConfigsRequest;
  constexpr std::int8_t kTopicResource = 2;
  std::vector<Request::AlterableConfig> changes;
  changes.reserve(configs.size());
  for (const auto& [key, value] : configs) changes.push_back({.name = key, .value = value});
  const Request::AlterConfigsResource resource{
      .resource_type = kTopicResource, .resource_name = topic.name, .configs = changes};
  const Request request{.resources = {&resource, 1}};
  TRY(const auto response, call<protocol::IncrementalAlterConfigsResponse>(controller_, request, deadline));
  return require_one_success("configure topic " + topic.name, response.responses);
}

Outcome<> Admin::delete_own_topic(const std::string& name, const Deadline& deadline) {
  if (own_topics_.erase(name) == 0) return {};
  TRY_DO(find_live_broker(deadline));
  const std::string_view names[] = {name};
  const protocol::DeleteTopicsRequest request{.topic_names = names, .timeout_ms = timeout_ms_of(deadline)};
  TRY(const auto response, call<protocol::DeleteTopicsResponse>(controller_, request, deadline));
  if (!response.responses.empty() && response.responses[0].error_code == ErrorCode::kUnknownTopicOrPartition) return {};
  return require_one_success("delete topic " + name, response.responses);
}

Outcome<Offsets> Admin::offsets(const Topic& topic, Position position, const Deadline& deadline) {
  Offsets found(static_cast<std::size_t>(topic.partition_count));
  Topic current = topic;
  const auto list_all = [&]() -> Outcome<bool> {
    if (is_cluster()) {
      TRY_DO(refresh_leaders(current, deadline));
    }
    for (const Leader& leader : current.leaders) {
      Outcome<bool> listed = list_offsets(current, leader, position, found, deadline);
      if (listed.has_error() && listed.error().retriable && is_cluster()) return false;
      if (listed.has_error() || !*listed) return listed;
    }
    return true;
  };
  TRY_DO(deadline.poll("all partitions to be served", list_all));
  return found;
}

Outcome<bool> Admin::list_offsets(const Topic& topic, const Leader& leader, Position position, Offsets& found,
                                  const Deadline& deadline) {
  using Request = protocol::ListOffsetsRequest;
  constexpr protocol::BrokerId kConsumerReplicaId{-1};
  std::vector<Request::ListOffsetsPartition> partitions;
  partitions.reserve(leader.partitions.size());
  for (const std::int32_t index : leader.partitions)
    partitions.push_back({.partition_index = index, .timestamp = static_cast<std::int64_t>(position)});
  const Request::ListOffsetsTopic wanted{.name = topic.name, .partitions = partitions};
  const Request request{.replica_id = kConsumerReplicaId, .topics = {&wanted, 1}};
  TRY(const auto response, call<protocol::ListOffsetsResponse>(leader.address, request, deadline));
  std::size_t listed = 0;
  for (const auto& result : response.topics) {
    for (const auto& partition : result.partitions) {
      if (is_retriable(partition.error_code)) return false;
      TRY_DO(require_no_error("list offsets", partition.error_code));
      if (!topic.has_partition(partition.partition_index)) return Failure{"ListOffsets returned an unknown partition"};
      found[static_cast<std::size_t>(partition.partition_index)] = partition.offset;
      ++listed;
    }
  }
  return listed == partitions.size();
}

}  // namespace braid::bench

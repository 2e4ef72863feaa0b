#include "broker/client/offsets.h"

#include <fmt/core.h>

#include <set>
#include <utility>
#include <vector>

#include "protocol/messages/02_list_offsets.h"

namespace braid::client {
namespace {

Outcome<PartitionOffsets> to_partition_offsets(const protocol::ListOffsetsResponse::ListOffsetsTopicResponse& topic,
                                               std::span<const std::int32_t> partitions) {
  std::set<std::int32_t> missing(partitions.begin(), partitions.end());
  PartitionOffsets found;
  for (const auto& partition : topic.partitions) {
    if (partition.error_code != protocol::ErrorCode::kNone)
      TRY_DO(require_no_error(fmt::format("list the offsets of {}-{}", topic.name, partition.partition_index),
                              partition.error_code));
    if (missing.erase(partition.partition_index) == 0) return Failure{"ListOffsets returned an unknown partition"};
    found[partition.partition_index] = partition.offset;
  }
  if (!missing.empty()) return Failure{"a ListOffsets response omits a partition"};
  return found;
}

Outcome<ResultsByName<PartitionOffsets>> request_offsets(Connection& leader, const TopicPartitions& led,
                                                         const OffsetQuery& query, const Deadline& deadline) {
  using Request = protocol::ListOffsetsRequest;
  constexpr protocol::BrokerId kConsumerReplicaId{-1};
  constexpr std::int16_t kFirstVersionWithIsolation = 2;
  TRY(const std::int16_t version, leader.version_of(protocol::ApiKey::kListOffsets));
  std::vector<std::vector<Request::ListOffsetsPartition>> partitions;
  partitions.reserve(led.size());
  std::vector<Request::ListOffsetsTopic> topics;
  for (const auto& [name, indexes] : led) {
    auto& wanted = partitions.emplace_back();
    for (const std::int32_t index : indexes) wanted.push_back({.partition_index = index, .timestamp = query.timestamp});
    topics.push_back({.name = name, .partitions = wanted});
  }
  const Request request{
      .replica_id = kConsumerReplicaId,
      .isolation_level = static_cast<std::int8_t>(query.read_committed && version >= kFirstVersionWithIsolation),
      .topics = topics};
  TRY(const auto response, leader.call<protocol::ListOffsetsResponse>(request, deadline.within(kRequestSecondsMax)));
  ResultsByName<PartitionOffsets> results;
  for (const auto& topic : response.topics) {
    const auto wanted = led.find(std::string(topic.name));
    if (wanted == led.end()) return Failure{"ListOffsets returned an unknown partition"};
    results.emplace(topic.name, to_partition_offsets(topic, wanted->second));
  }
  for (const auto& entry : led) results.try_emplace(entry.first, Failure{"a ListOffsets response omits a partition"});
  return results;
}

/// Replaces the offset -1, which stands for no record at or after the time, by the end.
Outcome<ResultsByName<PartitionOffsets>> request_offsets_or_ends(Cluster& cluster, std::int32_t broker,
                                                                 const TopicPartitions& led, const OffsetQuery& query,
                                                                 const Deadline& deadline) {
  TRY(Connection* const leader, cluster.broker(broker, deadline));
  if (query.timestamp < 0) return request_offsets(*leader, led, query, deadline);
  // The ends are listed first, so that a record that arrives in between is not skipped.
  TRY(const auto ends, request_offsets(*leader, led, {kLatest, query.read_committed}, deadline));
  TRY(auto results, request_offsets(*leader, led, query, deadline));
  for (auto& [name, result] : results) {
    const Outcome<PartitionOffsets>& of_topic = ends.at(name);
    if (of_topic.has_error()) result = of_topic.error();
    if (result.has_error()) continue;
    for (auto& [partition, offset] : *result)
      if (offset < 0) offset = of_topic->at(partition);
  }
  return results;
}

/// Adds the partitions to the requests of their leaders, unless the topic must wait for a leader.
Outcome<PartitionOffsets> assign_to_leaders(const Outcome<TopicMetadata>& topic, std::span<const std::int32_t> wanted,
                                            const OffsetQuery& query, std::map<std::int32_t, TopicPartitions>& led) {
  if (topic.has_error()) return topic.error();
  auto by_leader = topic->by_leader(wanted);
  if (const auto offline = by_leader.extract(kNoLeader); offline && !query.skip_offline)
    return topic->no_leader(offline.mapped().front());
  for (auto& [broker, partitions] : by_leader) led[broker][topic->name] = std::move(partitions);
  return PartitionOffsets();
}

}  // namespace

Outcome<> list_offsets_on(Connection& leader, const std::string& topic, std::span<const std::int32_t> partitions,
                          const OffsetQuery& query, PartitionOffsets& found, const Deadline& deadline) {
  const TopicPartitions led{{topic, {partitions.begin(), partitions.end()}}};
  TRY(const auto results, request_offsets(leader, led, query, deadline));
  const Outcome<PartitionOffsets>& listed = results.at(topic);
  if (listed.has_error()) return listed.error();
  for (const auto& [partition, offset] : *listed) found[partition] = offset;
  return {};
}

ResultsByName<PartitionOffsets> list_offsets_once(Cluster& cluster, const ResultsByName<TopicMetadata>& metadata,
                                                  const TopicPartitions& wanted, const OffsetQuery& query,
                                                  const Deadline& deadline) {
  ResultsByName<PartitionOffsets> results;
  std::map<std::int32_t, TopicPartitions> by_leader;
  for (const auto& [name, partitions] : wanted)
    if (const auto topic = metadata.find(name); topic != metadata.end())
      results.emplace(name, assign_to_leaders(topic->second, partitions, query, by_leader));
  for (const auto& [broker, led] : by_leader) {
    auto listed = request_offsets_or_ends(cluster, broker, led, query, deadline);
    for (const auto& entry : led) {
      Outcome<PartitionOffsets>& result = results.at(entry.first);
      if (result.has_error()) continue;
      Outcome<PartitionOffsets> part = listed.has_value() ? std::move(listed->at(entry.first)) : listed.error();
      if (part.has_value()) {
        result->merge(*part);
      } else {
        result = part.error();
      }
    }
  }
  return results;
}

ResultsByName<PartitionOffsets> list_offsets(Cluster& cluster, const TopicPartitions& wanted, const OffsetQuery& query,
                                             const Deadline& deadline) {
  const auto attempt = [&](Names names, ResultsByName<PartitionOffsets>& results) -> Outcome<> {
    TRY(const auto metadata, cluster.topics(names, IfMissing::kFail, deadline));
    results = list_offsets_once(cluster, metadata, wanted, query, deadline);
    return {};
  };
  return cluster.retry_each<PartitionOffsets>(names_of(wanted), deadline, attempt);
}

Outcome<PartitionOffsets> list_offsets(Cluster& cluster, const std::string& topic,
                                       std::span<const std::int32_t> partitions, const OffsetQuery& query,
                                       const Deadline& deadline) {
  const TopicPartitions wanted{{topic, {partitions.begin(), partitions.end()}}};
  return std::move(list_offsets(cluster, wanted, query, deadline).at(topic));
}

TopicPartitions all_partitions_of(const ResultsByName<TopicMetadata>& topics) {
  TopicPartitions all;
  for (const auto& [name, topic] : topics)
    if (topic.has_value()) all.emplace(name, topic->all_partitions());
  return all;
}

}  // namespace braid::client

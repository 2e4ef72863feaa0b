#include "broker/client/offsets.h"

#include <fmt/core.h>

#include <set>
#include <vector>

#include "protocol/messages/02_list_offsets.h"

namespace braid::client {

Outcome<> list_offsets_on(Connection& leader, const std::string& topic, std::span<const std::int32_t> partitions,
                          const OffsetQuery& query, PartitionOffsets& found, const Deadline& deadline) {
  using Request = protocol::ListOffsetsRequest;
  constexpr protocol::BrokerId kConsumerReplicaId{-1};
  constexpr std::int16_t kFirstVersionWithIsolation = 2;
  TRY(const std::int16_t version, leader.version_of(protocol::ApiKey::kListOffsets));
  std::vector<Request::ListOffsetsPartition> wanted;
  wanted.reserve(partitions.size());
  for (const std::int32_t index : partitions)
    wanted.push_back({.partition_index = index, .timestamp = query.timestamp});
  const Request::ListOffsetsTopic of_topic{.name = topic, .partitions = wanted};
  const Request request{
      .replica_id = kConsumerReplicaId,
      .isolation_level = static_cast<std::int8_t>(query.read_committed && version >= kFirstVersionWithIsolation),
      .topics = {&of_topic, 1}};
  TRY(const auto response, leader.call<protocol::ListOffsetsResponse>(request, deadline.within(kRequestSecondsMax)));
  std::set<std::int32_t> missing(partitions.begin(), partitions.end());
  for (const auto& result : response.topics) {
    for (const auto& partition : result.partitions) {
      if (partition.error_code != protocol::ErrorCode::kNone)
        return require_no_error(fmt::format("list the offsets of {}-{}", topic, partition.partition_index),
                                partition.error_code);
      if (missing.erase(partition.partition_index) == 0) return Failure{"ListOffsets returned an unknown partition"};
      found[partition.partition_index] = partition.offset;
    }
  }
  if (!missing.empty()) return Failure{"a ListOffsets response omits a partition"};
  return {};
}

Outcome<PartitionOffsets> list_offsets(Cluster& cluster, const std::string& topic,
                                       std::span<const std::int32_t> partitions, const OffsetQuery& query,
                                       const Deadline& deadline) {
  return cluster.retry(deadline, [&]() -> Outcome<PartitionOffsets> {
    TRY(const TopicMetadata metadata, cluster.topic(topic, IfMissing::kFail, deadline));
    PartitionOffsets found;
    for (const auto& [id, led] : metadata.by_leader(partitions)) {
      if (id == kNoLeader && query.skip_offline) continue;
      if (id == kNoLeader) return metadata.no_leader(led.front());
      TRY(Connection* const leader, cluster.broker(id, deadline));
      PartitionOffsets ends;  // listed first, so that a record that arrives in between is not skipped
      if (query.timestamp >= 0) {
        TRY_DO(list_offsets_on(*leader, topic, led, {kLatest, query.read_committed}, ends, deadline));
      }
      TRY_DO(list_offsets_on(*leader, topic, led, query, found, deadline));
      for (const auto& [partition, end] : ends)
        if (found[partition] < 0) found[partition] = end;
    }
    return found;
  });
}

}  // namespace braid::client

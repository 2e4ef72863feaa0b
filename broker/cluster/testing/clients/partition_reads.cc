#include "broker/cluster/testing/clients/partition_reads.h"

#include <algorithm>

#include "broker/directories/testing/clients/served_batches.h"
#include "protocol/messages/01_fetch.h"
#include "protocol/messages/02_list_offsets.h"

namespace braid::broker {
namespace {

/// The Java consumer's max.partition.fetch.bytes.
constexpr std::int32_t kPartitionFetchBytesMax = 1 << 20;

std::nullopt_t back_off_from_leader(NetworkClient& client) {
  client.request_refresh();
  client.sleep(kClientBackoffMin);
  return std::nullopt;
}

}  // namespace

std::optional<ListedOffset> list_offset(NetworkClient& client, const NamedPartition& partition, std::int64_t timestamp,
                                        bool read_committed) {
  using protocol::ListOffsetsRequest;
  const std::optional<KnownLeader> leader = client.leader_of(partition);
  if (!leader) return back_off_from_leader(client);
  const ListOffsetsRequest::ListOffsetsPartition place{partition.index, leader->epoch, timestamp};
  const ListOffsetsRequest::ListOffsetsTopic topic{partition.topic, {&place, 1}};
  const ListOffsetsRequest request{protocol::BrokerId{-1}, static_cast<std::int8_t>(read_committed), {&topic, 1}};
  const auto response = client.call<protocol::ListOffsetsResponse>(leader->broker, request, 6);
  if (response == nullptr) return back_off_from_leader(client);
  const auto& result = response->message.topics[0].partitions[0];
  if (result.error_code != protocol::ErrorCode::kNone) return back_off_from_leader(client);
  return ListedOffset{result.offset, result.timestamp};
}

std::optional<std::int64_t> fetch_batches(NetworkClient& client, const NamedPartition& partition, std::int64_t offset,
                                          std::int32_t bytes_max, ServedPartition& served) {
  using protocol::FetchRequest;
  const std::optional<KnownLeader> leader = client.leader_of(partition);
  if (!leader) return back_off_from_leader(client);
  const FetchRequest::FetchPartition place{.partition = partition.index,
                                           .current_leader_epoch = leader->epoch,
                                           .fetch_offset = offset,
                                           .partition_max_bytes = bytes_max};
  const FetchRequest::FetchTopic topic{.topic = partition.topic, .partitions = {&place, 1}};
  const FetchRequest request{.max_wait_ms = 100, .min_bytes = 1, .isolation_level = 1, .topics = {&topic, 1}};
  const auto response = client.call<protocol::FetchResponse>(leader->broker, request, 12);
  if (response == nullptr) return back_off_from_leader(client);
  const auto& result = response->message.responses[0].partitions[0];
  const std::int64_t next = add_served(result, partition, served);
  if (result.error_code != protocol::ErrorCode::kNone) return back_off_from_leader(client);
  return std::max(offset, next);
}

std::optional<ServedPartition> read_partition(NetworkClient& client, const NamedPartition& partition) {
  const std::optional<ListedOffset> start = list_offset(client, partition, kListLogStart);
  const std::optional<ListedOffset> end = start ? list_offset(client, partition, kListLogEnd) : std::nullopt;
  if (!end) return std::nullopt;
  ServedPartition served{start->offset};
  for (std::int64_t offset = start->offset; offset < end->offset;) {
    const std::optional<std::int64_t> next = fetch_batches(client, partition, offset, kPartitionFetchBytesMax, served);
    if (!next || *next == offset) return std::nullopt;
    offset = *next;
  }
  return served;
}

}  // namespace braid::broker

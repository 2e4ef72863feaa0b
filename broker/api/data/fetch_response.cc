#include "broker/api/data/fetch_response.h"

#include <cstddef>
#include <optional>

#include "broker/api/data/routing.h"
#include "protocol/base/recycled_memory.h"
#include "protocol/messages/01_fetch.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;
using protocol::FetchResponse;
using AbortedTransactions = protocol::RecycledVector<protocol::FetchResponseAbortedTransaction>;

constexpr std::int16_t kFetchStorageErrorFrom = 6;
constexpr std::int16_t kFetchLeaderHintsFrom = 16;

/// `aborted` holds the aborted transactions of all partitions, and must have the capacity for them.
protocol::FetchResponsePartitionData fetch_partition_data(const FetchResult& result, const FetchParams& params,
                                                          LeaderHints<FetchResponse>& hints,
                                                          AbortedTransactions& aborted) {
  const FetchKey& key = result.entry->key();
  const bool is_ok = result.error == ErrorCode::kNone;
  protocol::FetchResponsePartitionData data;
  data.partition_index = key.partition;
  data.error_code = result.error;
  if (result.error == ErrorCode::kKafkaStorageError && params.version < kFetchStorageErrorFrom)
    data.error_code = ErrorCode::kNotLeaderOrFollower;
  data.high_watermark = is_ok ? result.high_watermark : -1;
  data.last_stable_offset = is_ok ? result.last_stable_offset : -1;
  data.log_start_offset = is_ok ? result.log_start_offset : -1;
  data.diverging_epoch = {result.diverging_epoch.epoch, result.diverging_epoch.end_offset};
  data.preferred_read_replica.value = result.preferred_read_replica;
  data.records = result.batches.field();

  for (const storage::AbortedTransaction& each : result.aborted_transactions)
    aborted.push_back({protocol::ProducerId{each.producer_id}, each.first.value});
  // Kafka sends a list for read_committed, and an empty one for a partition that it does not have. Otherwise it sends
  // null.
  data.aborted_transactions = std::nullopt;
  if ((is_ok && params.isolation == Isolation::kReadCommitted) || result.entry->partition() == nullptr)
    data.aborted_transactions = std::span(aborted).last(result.aborted_transactions.size());

  const bool has_moved =
      result.error == ErrorCode::kFencedLeaderEpoch || result.error == ErrorCode::kNotLeaderOrFollower;
  if (has_moved && params.version >= kFetchLeaderHintsFrom)
    data.current_leader = hints.add(key.topic, key.name, key.partition);
  return data;
}

}  // namespace

Reply encode_fetch_response(const Node& node, const ReplyHead& head, const FetchParams& params,
                            const FetchContext& context, std::span<const FetchResult> results,
                            std::int32_t throttle_ms) {
  LeaderHints<FetchResponse> hints(node, params.listener);
  protocol::RecycledVector<FetchResponse::FetchableTopicResponse> topics;
  protocol::RecycledVector<protocol::FetchResponsePartitionData> partitions;
  partitions.reserve(results.size());  // The topics point into it.
  std::size_t aborted_count = 0;
  for (const FetchResult& result : results) aborted_count += result.aborted_transactions.size();
  AbortedTransactions aborted;
  aborted.reserve(aborted_count);
  for (const FetchResult& result : results) {
    if (!context.is_full && !result.has_update()) continue;
    // The session's order is kept, so a topic is listed again if its partitions are not adjacent.
    const FetchKey& key = result.entry->key();
    if (topics.empty() || topics.back().topic_id != key.topic || topics.back().topic != key.name)
      topics.push_back({key.name, key.topic, {}});
    partitions.push_back(fetch_partition_data(result, params, hints, aborted));
    topics.back().partitions = std::span(partitions).last(topics.back().partitions.size() + 1);
  }

  FetchResponse response;
  response.throttle_time_ms = throttle_ms;
  response.session_id = context.session->id();
  response.responses = topics;
  response.node_endpoints = hints.endpoints();
  Reply reply = make_reply(head, response);
  reply.throttle_ms = throttle_ms;
  return reply;
}

}  // namespace braid::broker

#include "broker/client/fetch_messages.h"

#include <utility>
#include "protocol/messages/01_fetch.h"

namespace braid::client {

PreparedRequest prepare_fetch(const FetchArguments& arguments, std::int16_t version, std::string_view client_id) {
  using Request = protocol::FetchRequest;
  std::vector<Request::FetchPartition> partitions;
  partitions.reserve(arguments.positions.size());
  for (const FetchPosition& position : arguments.positions)
    partitions.push_back({.partition = position.index,
                          .fetch_offset = position.offset,
                          .partition_max_bytes = arguments.partition_bytes_max});
  const Request::FetchTopic topic{.topic = arguments.topic, .partitions = partitions};
  const Request request{.max_wait_ms = arguments.wait_ms,
                        .min_bytes = 1,
                        .max_bytes = kFetchBytes,
                        .isolation_level = static_cast<std::int8_t>(arguments.read_committed),
                        .topics = {&topic, 1}};
  return prepare(request, version, client_id);
}

PreparedRequest prepare_session_fetch(const SessionFetchArguments& arguments, std::int16_t version,
                                      std::string_view client_id) {
  using Request = protocol::FetchRequest;
  constexpr std::int16_t kLastFetchedEpochFrom = 12;
  constexpr std::int16_t kSessionsFrom = 7;
  std::vector<Request::FetchPartition> partitions;
  partitions.reserve(arguments.changed.size());  // the topics point into it
  std::vector<Request::FetchTopic> topics;
  for (const SessionPartition& each : arguments.changed) {
    partitions.push_back({.partition = each.index,
                          .current_leader_epoch = each.leader_epoch,
                          .fetch_offset = each.offset,
                          .last_fetched_epoch = version >= kLastFetchedEpochFrom ? each.last_fetched_epoch : -1,
                          .partition_max_bytes = arguments.partition_bytes_max});
    if (topics.empty() || topics.back().topic != each.topic)
      topics.push_back({.topic = each.topic, .topic_id = each.topic_id});
    topics.back().partitions = std::span(partitions).last(topics.back().partitions.size() + 1);
  }
  std::vector<std::int32_t> indexes;
  indexes.reserve(arguments.forgotten.size());
  std::vector<Request::ForgottenTopic> forgotten;
  for (const SessionPartition& each : arguments.forgotten) {
    indexes.push_back(each.index);
    if (forgotten.empty() || forgotten.back().topic != each.topic)
      forgotten.push_back({.topic = each.topic, .topic_id = each.topic_id});
    forgotten.back().partitions = std::span(indexes).last(forgotten.back().partitions.size() + 1);
  }
  if (version < kSessionsFrom) forgotten.clear();
  const Request request{.max_wait_ms = arguments.wait_ms,
                        .min_bytes = 1,
                        .max_bytes = arguments.bytes_max,
                        .session_id = arguments.session_id,
                        .session_epoch = arguments.session_epoch,
                        .topics = topics,
                        .forgotten_topics_data = forgotten};
  return prepare(request, version, client_id);
}

Outcome<FetchResult> decode_fetch_result(ByteView frame, std::int16_t version, protocol::Arena& arena) {
  arena.reset();
  TRY(const auto response, decode_response<protocol::FetchResponse>(frame, version, arena));
  FetchResult result{response.error_code, response.session_id, response.throttle_time_ms};
  for (const auto& topic : response.responses) {
    for (const auto& partition : topic.partitions) {
      result.partitions.push_back({.index = partition.partition_index,
                                   .error_code = partition.error_code,
                                   .high_watermark = partition.high_watermark,
                                   .records = partition.records.value_or(ByteView()),
                                   .topic = topic.topic,
                                   .topic_id = topic.topic_id,
                                   .log_start = partition.log_start_offset,
                                   .diverges_at = partition.diverging_epoch.end_offset});
      if (!partition.aborted_transactions) continue;
      for (const auto& transaction : *partition.aborted_transactions)
        result.partitions.back().aborted.emplace(transaction.first_offset, transaction.producer_id.value);
    }
  }
  return result;
}

Outcome<std::vector<FetchedPartition>> decode_fetch(ByteView frame, std::int16_t version, protocol::Arena& arena) {
  TRY(FetchResult result, decode_fetch_result(frame, version, arena));
  TRY_DO(require_no_error("fetch", result.error_code));
  return std::move(result.partitions);
}

}  // namespace braid::client

#include "broker/client/fetch_messages.h"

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

Outcome<std::vector<FetchedPartition>> decode_fetch(ByteView frame, std::int16_t version, protocol::Arena& arena) {
  arena.reset();
  TRY(const auto response, decode_response<protocol::FetchResponse>(frame, version, arena));
  TRY_DO(require_no_error("fetch", response.error_code));
  std::vector<FetchedPartition> partitions;
  for (const auto& topic : response.responses) {
    for (const auto& partition : topic.partitions) {
      partitions.push_back({partition.partition_index, partition.error_code, partition.high_watermark,
                            partition.records.value_or(ByteView())});
      if (!partition.aborted_transactions) continue;
      for (const auto& transaction : *partition.aborted_transactions)
        partitions.back().aborted.emplace(transaction.first_offset, transaction.producer_id.value);
    }
  }
  return partitions;
}

}  // namespace braid::client

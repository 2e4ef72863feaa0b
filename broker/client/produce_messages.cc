#include "broker/client/produce_messages.h"

#include "broker/client/limits.h"
#include "protocol/messages/00_produce.h"

namespace braid::client {

PreparedRequest prepare_produce(const ProduceArguments& arguments, std::int16_t version, std::string_view client_id) {
  using Request = protocol::ProduceRequest;
  std::vector<Request::PartitionProduceData> batches;
  batches.reserve(arguments.batches.size());
  std::vector<Request::TopicProduceData> topics;  // they point into `batches`
  for (const PartitionBatch& batch : arguments.batches) {
    batches.push_back({batch.index, batch.records});
    const std::string_view name = batch.topic.empty() ? arguments.topic : batch.topic;
    if (topics.empty() || topics.back().name != name) topics.push_back({.name = name});
    topics.back().partition_data = std::span(batches).last(topics.back().partition_data.size() + 1);
  }
  return prepare(Request{arguments.transactional_id, arguments.acks, kRequestTimeoutMs, topics}, version, client_id);
}

Outcome<std::vector<ProduceResult>> decode_produce(ByteView frame, std::int16_t version, protocol::Arena& arena,
                                                   std::size_t topics_max) {
  arena.reset();
  TRY(const auto response, decode_response<protocol::ProduceResponse>(frame, version, arena));
  std::vector<ProduceResult> results;
  if (response.responses.empty() || response.responses.size() > topics_max)
    return Failure{"a Produce response has the wrong number of topics"};
  results.reserve(response.responses.front().partition_responses.size());
  for (const auto& topic : response.responses) {
    for (const auto& partition : topic.partition_responses) {
      const auto& details = partition.record_errors;
      results.push_back({partition.index, partition.error_code, partition.base_offset,
                         details.empty() ? partition.error_message : details.front().batch_index_error_message,
                         topic.name});
    }
  }
  return results;
}

protocol::Bytes encode_produce_body(std::string_view topic, const PartitionBatch& batch, std::int32_t timeout_ms,
                                    std::int16_t version) {
  using Request = protocol::ProduceRequest;
  const Request::PartitionProduceData partition_data{batch.index, batch.records};
  const Request::TopicProduceData topic_data{.name = topic, .partition_data = {&partition_data, 1}};
  return protocol::encode_to_bytes(Request{std::nullopt, -1, timeout_ms, {&topic_data, 1}}, version);
}

protocol::ErrorCode error_of_produce_body(ByteView body, std::int16_t version) {
  protocol::Reader in(body);
  protocol::Arena arena;
  protocol::ProduceResponse response;
  if (protocol::decode(in, version, arena, response).has_error() || response.responses.empty() ||
      response.responses.front().partition_responses.empty())
    return protocol::ErrorCode::kUnknownServerError;
  return response.responses.front().partition_responses.front().error_code;
}

}  // namespace braid::client

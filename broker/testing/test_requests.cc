#include "broker/testing/test_requests.h"

#include <array>

#include "broker/testing/test_fetches.h"
#include "protocol/base/check.h"
#include "protocol/messages/00_produce.h"
#include "protocol/messages/19_create_topics.h"
#include "protocol/messages/20_delete_topics.h"
#include "protocol/testing/test_batches.h"

namespace braid::broker {

using protocol::CreateTopicsRequest;
using protocol::CreateTopicsResponse;
using protocol::ProduceRequest;
using protocol::ProduceResponse;

protocol::Uuid create_topic(TestNode& node, const std::string& name, std::int32_t partitions,
                            const std::vector<std::pair<std::string, std::string>>& configs) {
  std::vector<CreateTopicsRequest::CreatableTopicConfig> given;
  given.reserve(configs.size());
  for (const auto& [key, value] : configs) given.push_back({key, value});
  CreateTopicsRequest::CreatableTopic topic;
  topic.name = name;
  topic.num_partitions = partitions;
  topic.replication_factor = 1;
  topic.configs = given;
  CreateTopicsRequest request;
  request.topics = {&topic, 1};
  const auto response = node.ask<CreateTopicsResponse>(request, 7);
  protocol::check(response.topics.size() == 1 && response.topics[0].error_code == protocol::ErrorCode::kNone,
                  "the topic is made");
  return response.topics[0].topic_id;
}

protocol::ErrorCode delete_topic(TestNode& node, std::string_view name) {
  protocol::DeleteTopicsRequest::DeleteTopicState wanted;
  wanted.name = name;
  protocol::DeleteTopicsRequest request;
  request.topics = {&wanted, 1};
  constexpr std::int16_t kVersion = 6;
  return node.ask<protocol::DeleteTopicsResponse>(request, kVersion).responses[0].error_code;
}

MetadataImage::TopicPointer topic_of(TestNode& node, std::string_view name) {
  const auto image = node.node().metadata.image();
  const MetadataImage::TopicPointer& found = image->by_name.find(name);
  protocol::check(found != nullptr, "the topic is there");
  return found;
}

protocol::Bytes batch_of_values(const std::vector<std::string>& values, const protocol::BatchProperties& properties) {
  std::vector<protocol::OwnedRecord> records;
  records.reserve(values.size());
  for (const std::string& value : values)
    records.push_back({.timestamp = protocol::kExampleTimestamp, .key = {}, .value = value, .headers = {}});
  return protocol::build_owned(properties, records);
}

namespace {

/// Calls `use` with a request that lives so long.
template <class Use>
auto with_produce(const std::optional<protocol::ByteView>& records, const ProduceTo& to, Use use) {
  ProduceRequest::PartitionProduceData partition;
  partition.index = to.partition;
  partition.records = records;
  ProduceRequest::TopicProduceData topic;
  constexpr std::int16_t kTopicIdsFrom = 13;
  if (to.version >= kTopicIdsFrom) {
    topic.topic_id = to.id;
  } else {
    topic.name = to.topic;
  }
  topic.partition_data = {&partition, 1};
  ProduceRequest request;
  request.transactional_id = to.transactional_id;
  request.acks = to.acks;
  request.timeout_ms = to.timeout_ms;
  request.topic_data = {&topic, 1};
  return use(request);
}

Produced produced_in(const ProduceResponse& response) {
  protocol::check(response.responses.size() == 1 && response.responses[0].partition_responses.size() == 1,
                  "each partition is answered");
  const auto& told = response.responses[0].partition_responses[0];
  Produced produced{told.error_code,
                    told.base_offset,
                    told.log_append_time_ms,
                    told.log_start_offset,
                    std::string(told.error_message.value_or("")),
                    {}};
  for (const auto& error : told.record_errors)
    produced.record_errors.emplace_back(error.batch_index, std::string(error.batch_index_error_message.value_or("")));
  return produced;
}

}  // namespace

Produced decode_produced(protocol::ByteView body, std::int16_t version) {
  protocol::Reader in(body);
  protocol::Arena arena;
  ProduceResponse response;
  protocol::check(protocol::decode(in, version, arena, response).has_value(), "a response decodes");
  return produced_in(response);
}

protocol::Bytes produce_frame(const std::optional<protocol::ByteView>& records, const ProduceTo& to) {
  return with_produce(records, to, [&](const ProduceRequest& request) { return frame_of(request, to.version); });
}

protocol::Bytes produce_frame_for_each(const BatchesByPartition& batches, const ProduceTo& to) {
  std::vector<ProduceRequest::PartitionProduceData> data;
  data.reserve(batches.size());
  for (const auto& [index, batch] : batches) data.push_back({.index = index, .records = batch});
  const ProduceRequest::TopicProduceData topic{.name = to.topic, .partition_data = data};
  return frame_of(ProduceRequest{.transactional_id = to.transactional_id,
                                 .acks = to.acks,
                                 .timeout_ms = to.timeout_ms,
                                 .topic_data = {&topic, 1}},
                  to.version);
}

std::vector<Produced> decode_each_produced(protocol::ByteView body, std::int16_t version) {
  protocol::Reader in(body);
  protocol::Arena arena;
  ProduceResponse response;
  protocol::check(protocol::decode(in, version, arena, response).has_value(), "a response decodes");
  std::vector<Produced> results;
  for (const auto& each : response.responses[0].partition_responses) {
    Produced& result = results.emplace_back();
    result.error = each.error_code;
    result.base_offset = each.base_offset;
  }
  return results;
}

Produced produce(TestNode& node, const std::optional<protocol::ByteView>& records, const ProduceTo& to) {
  return with_produce(records, to, [&](const ProduceRequest& request) {
    return produced_in(node.ask<ProduceResponse>(request, to.version));
  });
}

protocol::Bytes stored(TestNode& node, const std::string& topic, std::int16_t version) {
  constexpr std::int32_t kEnough = 1 << 24;
  const Asking asking{
      .partitions = {{.bytes_max = kEnough, .topic = topic}}, .version = version, .bytes_min = 0, .bytes_max = kEnough};
  const Told told = fetch(node, asking).partitions.at(0);
  protocol::check(told.error == protocol::ErrorCode::kNone && !told.null_records, "the partition is read");
  return told.records;
}

}  // namespace braid::broker

#include "broker/client/producer.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>

#include "broker/client/partitioner.h"
#include "broker/client/produce_messages.h"
#include "protocol/messages/22_init_producer_id.h"
#include "protocol/records/record_batch_builder.h"

namespace braid::client {

using protocol::ErrorCode;

namespace {

std::optional<ByteView> nullable_bytes(const std::optional<std::string>& text) {
  if (!text) return std::nullopt;
  return protocol::as_bytes(*text);
}

}  // namespace

Outcome<> Producer::start(const Deadline& deadline) {
  TRY_DO(find_topic(deadline));
  TRY_DO(topic_.require_partition(options_.partition.value_or(0)));
  keyless_partition_ = static_cast<std::int32_t>(wall_time_ms() % topic_.partition_count());
  return cluster_.retry(deadline, [&] { return init_producer_id(deadline); });
}

Outcome<> Producer::find_topic(const Deadline& deadline) {
  const Deadline creation(std::min(kAutoCreateSecondsMax, deadline.seconds_left() / 2));
  return cluster_.retry(deadline, [&] -> Outcome<> {
    Outcome<TopicMetadata> found = cluster_.topic(options_.topic, IfMissing::kCreate, deadline);
    if (found.has_error() && found.error().code == ErrorCode::kUnknownTopicOrPartition && creation.seconds_left() <= 0)
      return Failure{found.error().message + ", and the broker did not create it"};
    TRY(topic_, std::move(found));
    return {};
  });
}

Outcome<> Producer::init_producer_id(const Deadline& deadline) {
  TRY(Connection* const live, cluster_.any_broker(deadline));
  const protocol::InitProducerIdRequest request{.transactional_id = std::nullopt,
                                                .transaction_timeout_ms = kRequestTimeoutMs};
  TRY(const auto response, live->call<protocol::InitProducerIdResponse>(request, deadline.within(kRequestSecondsMax)));
  TRY_DO(require_no_error("get a producer id", response.error_code));
  producer_id_ = response.producer_id.value;
  producer_epoch_ = response.producer_epoch;
  return {};
}

void Producer::add(OutgoingRecord record) {
  constexpr std::size_t kRecordOverheadBytes = 16;
  const auto size_of = [](const std::optional<std::string>& text) { return text ? text->size() : 0; };
  std::optional<std::int32_t> partition = options_.partition ? options_.partition : record.partition;
  if (!partition && record.key) partition = partition_for_key(protocol::as_bytes(*record.key), partition_count());
  if (!record.timestamp) record.timestamp = wall_time_ms();
  buffered_bytes_ += kRecordOverheadBytes + size_of(record.key) + size_of(record.value);
  for (const auto& [name, text] : record.headers) buffered_bytes_ += kRecordOverheadBytes + name.size() + size_of(text);
  for (const auto& [name, text] : options_.headers) buffered_bytes_ += name.size() + text.size();
  queues_[partition.value_or(keyless_partition_)].records.push_back(std::move(record));
}

Outcome<> Producer::flush(const Deadline& deadline) {
  if (buffered_bytes_ == 0) return {};
  while (!waiting_partitions().empty()) {
    TRY_DO(cluster_.retry(deadline, [&] { return send_round(deadline); }));
  }
  buffered_bytes_ = 0;
  batch_records_max_ = SIZE_MAX;
  keyless_partition_ = (keyless_partition_ + 1) % topic_.partition_count();
  return {};
}

std::vector<std::int32_t> Producer::waiting_partitions() const {
  std::vector<std::int32_t> partitions;
  for (const auto& [partition, queue] : queues_)
    if (!queue.records.empty()) partitions.push_back(partition);
  return partitions;
}

Outcome<> Producer::send_round(const Deadline& deadline) {
  if (topic_is_stale_) {
    TRY(topic_, cluster_.topic(options_.topic, IfMissing::kRetry, deadline));
  }
  topic_is_stale_ = true;  // unless the round succeeds
  for (const auto& [id, led] : topic_.by_leader(waiting_partitions())) {
    if (id == kNoLeader) return topic_.no_leader(led.front());
    TRY(Connection* const leader, cluster_.broker(id, deadline));
    TRY_DO(send_to(*leader, led, deadline));
  }
  topic_is_stale_ = false;
  return {};
}

Outcome<> Producer::send_to(Connection& leader, std::span<const std::int32_t> partitions, const Deadline& deadline) {
  std::vector<PartitionBatch> batches;
  for (const std::int32_t partition : partitions) {
    Queue& queue = queues_[partition];
    TRY_DO(build_batch(queue));
    batches.push_back({partition, ByteView(queue.batch)});
  }
  TRY(const std::int16_t version, leader.version_of(protocol::ApiKey::kProduce));
  PreparedRequest request = prepare_produce({options_.topic, batches}, version, leader.client_id());
  TRY(const ByteView frame, leader.exchange(std::move(request), deadline.within(kRequestSecondsMax)));
  TRY(const auto results, decode_produce(frame, version, arena_));
  std::set<std::int32_t> missing(partitions.begin(), partitions.end());
  Outcome<> worst;
  for (const ProduceResult& result : results) {
    if (missing.erase(result.index) == 0) return Failure{"a Produce response has a partition that was not sent"};
    Outcome<> taken = take_result(result.index, result.error_code, result.error_message);
    if (taken.has_error() && (worst.has_value() || worst.error().retriable)) worst = std::move(taken);
  }
  if (!missing.empty()) return Failure{"a Produce response omits a partition"};
  return worst;
}

Outcome<> Producer::build_batch(Queue& queue) {
  if (queue.batch_records > 0) return {};
  std::vector<protocol::RecordHeader> headers;
  protocol::RecordBatchBuilder builder;
  builder.start({.codec = options_.codec,
                 .producer_id = producer_id_,
                 .producer_epoch = producer_epoch_,
                 .base_sequence = queue.sequence});
  queue.batch_records = std::min(queue.records.size(), batch_records_max_);
  for (std::size_t i = 0; i < queue.batch_records; ++i) {
    const OutgoingRecord& record = queue.records[i];
    headers.clear();
    for (const auto& [name, text] : record.headers) headers.push_back({protocol::as_bytes(name), nullable_bytes(text)});
    for (const auto& [name, text] : options_.headers)
      headers.push_back({protocol::as_bytes(name), protocol::as_bytes(text)});
    builder.add({*record.timestamp, nullable_bytes(record.key), nullable_bytes(record.value), headers});
  }
  queue.batch.clear();
  const auto built = builder.finish(compressor_, queue.batch, kBatchContentBytesMax);
  if (built.has_error()) return Failure{"cannot build a record batch: " + built.error().message()};
  return {};
}

Outcome<> Producer::take_result(std::int32_t partition, ErrorCode code, std::optional<std::string_view> message) {
  Queue& queue = queues_[partition];
  if ((code == ErrorCode::kMessageTooLarge || code == ErrorCode::kRecordListTooLarge) && queue.batch_records > 1) {
    batch_records_max_ = std::min(batch_records_max_, std::exchange(queue.batch_records, 0) / 2);
    return {};
  }
  if (code != ErrorCode::kNone && code != ErrorCode::kDuplicateSequenceNumber)
    return require_no_error(fmt::format("produce to {}-{}", options_.topic, partition), code, message);
  const auto count = static_cast<std::int64_t>(std::exchange(queue.batch_records, 0));
  queue.records.erase(queue.records.begin(), queue.records.begin() + count);
  queue.sequence = static_cast<std::int32_t>((queue.sequence + count) & INT32_MAX);  // sequences wrap to 0
  queue.batch = protocol::Bytes();
  acknowledged_ += static_cast<std::uint64_t>(count);
  return {};
}

}  // namespace braid::client

#include "compat-tests/bench/offsets_topic.h"

#include <map>
#include <optional>
#include <string>

#include "broker/client/fetch_messages.h"
#include "compat-tests/bench/clients.h"
#include "protocol/messages/02_list_offsets.h"
#include "protocol/records/record_batch_iterator.h"
#include "protocol/records/record_iterator.h"

namespace braid::bench {
namespace {

using protocol::check;
using protocol::ErrorCode;

constexpr std::int16_t kFetchVersion = 12;
constexpr std::int16_t kListOffsetsVersion = 7;
constexpr std::string_view kTopic = "__consumer_offsets";

/// The live records of one partition, by key.
class LiveRecords {
 public:
  /// Offset behind it.
  std::int64_t take(const protocol::RecordBatch& batch) {
    protocol::RecordIterator records(batch, batch.body());  // our own are never compressed unless somebody says so
    while (const auto record = *records.next()) {
      const std::string key(protocol::as_text(record->key.value()));
      sizes_.erase(key);
      if (record->value) sizes_[key] = static_cast<double>(key.size() + record->value->size());
    }
    return batch.next_offset();
  }
  double bytes() const {
    double sum = 0;
    for (const auto& [key, size] : sizes_) sum += size;
    return sum;
  }

 private:
  std::map<std::string, double> sizes_;
};

PreparedRequest fetch(std::int32_t index, std::int64_t offset) {
  constexpr std::int32_t kBytesMax = 16 << 20;
  const client::FetchPosition position{index, offset};
  return client::prepare_fetch({.topic = kTopic, .positions = {&position, 1}, .partition_bytes_max = kBytesMax},
                               kFetchVersion, kClientId);
}

std::int64_t first_offset(std::uint16_t port, std::int32_t index) {
  constexpr std::int64_t kEarliest = -2;
  const protocol::ListOffsetsRequest::ListOffsetsPartition partition{.partition_index = index, .timestamp = kEarliest};
  const protocol::ListOffsetsRequest::ListOffsetsTopic topic{.name = kTopic, .partitions = {&partition, 1}};
  protocol::ListOffsetsRequest request;
  request.topics = {&topic, 1};
  protocol::Arena arena;
  const protocol::Bytes answer = ask(port, prepare(request, kListOffsetsVersion));
  return decode_answer<protocol::ListOffsetsResponse>(answer, kListOffsetsVersion, arena)
      .topics[0]
      .partitions[0]
      .offset;
}

void add_partition(std::uint16_t port, std::int32_t index, OffsetsTopicSize& size) {
  LiveRecords live;
  protocol::Arena arena;
  for (std::int64_t next = first_offset(port, index);;) {
    const protocol::Bytes answer = ask(port, fetch(index, next));
    const client::FetchedPartition found = must(client::decode_fetch(answer, kFetchVersion, arena)).at(0);
    if (found.error_code == ErrorCode::kOffsetOutOfRange) {
      next = first_offset(port, index);  // the start has moved meanwhile
      continue;
    }
    check(found.error_code == ErrorCode::kNone, "a reader may read offsets");
    if (next >= found.high_watermark) break;
    const ByteView records = found.records;
    size.batch_bytes += static_cast<double>(records.size());
    protocol::RecordBatchIterator batches(records);
    while (const auto batch = *batches.next()) next = live.take(*batch);
  }
  size.live_bytes += live.bytes();
}

}  // namespace

OffsetsTopicSize size_of_offsets_topic(std::uint16_t port) {
  constexpr std::int32_t kPartitions = 50;
  OffsetsTopicSize size;
  for (std::int32_t index = 0; index < kPartitions; ++index) add_partition(port, index, size);
  return size;
}

}  // namespace braid::bench

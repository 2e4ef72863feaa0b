#include "broker/testing/test_fetches.h"

#include <gtest/gtest.h>

#include <variant>

#include "protocol/base/check.h"
#include "protocol/messages/01_fetch.h"
#include "protocol/records/record_scanner.h"
#include "protocol/testing/test_batches.h"

namespace braid::broker {
namespace {

using protocol::ErrorCode;
using protocol::FetchRequest;
using protocol::FetchResponse;

std::vector<std::string> values_in(protocol::ByteView records) {
  std::vector<std::string> values;
  while (!records.empty()) {
    const protocol::RecordBatch batch(records);
    const std::size_t size = protocol::kBatchPrefixBytes + static_cast<std::size_t>(batch.batch_length());
    if (batch.record_count() == batch.last_offset_delta() + 1) {
      for (const auto& record : protocol::read_owned(records.first(size))) values.push_back(record.value.value_or("-"));
    } else {  // a view or compaction has removed records
      const auto take = [&](const protocol::Record& record, protocol::ByteView /*encoded*/) {
        values.emplace_back(record.value ? protocol::as_text(*record.value) : "-");
        return true;
      };
      EXPECT_TRUE(protocol::RecordScanner().for_each(protocol::RecordBatch(records.first(size)), take).has_value());
    }
    records = records.subspan(size);
  }
  return values;
}

/// Calls `use` with the request while what it borrows lives.
template <class Use>
auto with_request(const Asking& asking, Use use) {
  std::vector<FetchRequest::FetchTopic> topics;
  std::vector<FetchRequest::FetchPartition> partitions(asking.partitions.size());
  for (std::size_t i = 0; i < partitions.size(); ++i) {
    const Asked& asked = asking.partitions[i];
    partitions[i].partition = asked.partition;
    partitions[i].fetch_offset = asked.offset;
    partitions[i].partition_max_bytes = asked.bytes_max;
    partitions[i].last_fetched_epoch = asked.last_fetched_epoch;
    auto& topic = topics.emplace_back();
    if (asking.version >= 13) {
      topic.topic_id = asking.id;
    } else {
      topic.topic = asked.topic;
    }
    topic.partitions = {&partitions[i], 1};
  }
  FetchRequest::ForgottenTopic forgotten;
  forgotten.topic = "t";
  forgotten.partitions = asking.forgotten;
  FetchRequest request;
  request.max_wait_ms = asking.wait_ms;
  request.min_bytes = asking.bytes_min;
  request.max_bytes = asking.bytes_max;
  request.isolation_level = asking.read_committed ? 1 : 0;
  request.session_id = asking.session_id;
  request.session_epoch = asking.session_epoch;
  request.topics = topics;
  if (!asking.forgotten.empty()) request.forgotten_topics_data = {&forgotten, 1};
  return use(request);
}

Answered read_answer(const FetchResponse& response) {
  Answered answered{response.error_code, response.session_id, {}};
  for (const auto& topic : response.responses) {
    for (const auto& told : topic.partitions) {
      const auto records = told.records.value_or(protocol::ByteView{});
      Told& kept = answered.partitions[told.partition_index] =
          Told{told.error_code,       told.high_watermark,       told.last_stable_offset,
               told.log_start_offset, !told.records.has_value(), values_in(records)};
      kept.records.assign(records.begin(), records.end());
      kept.diverges_at = told.diverging_epoch.end_offset;
      if (!told.aborted_transactions) continue;
      for (const auto& each : *told.aborted_transactions)
        kept.aborted.emplace(each.producer_id.value, each.first_offset);
    }
  }
  return answered;
}

}  // namespace

Answered fetch(TestNode& node, const Asking& asking) {
  return with_request(asking, [&](const FetchRequest& request) {
    return read_answer(node.ask<FetchResponse>(request, asking.version));
  });
}

void send_fetch(TestNode& node, const Asking& asking) {
  with_request(asking, [&](const FetchRequest& request) { node.send(frame_of(request, asking.version)); });
}

Answered decoded(const Completion& completion, std::int16_t version) {
  const protocol::Bytes bytes = joined(std::get<Reply>(completion));
  protocol::Arena arena;
  protocol::Reader in(protocol::ByteView(bytes).subspan(reply_header_bytes({protocol::find_api(1), version, 0})));
  FetchResponse response;
  protocol::check(protocol::decode(in, version, arena, response).has_value(), "the answer is one");
  return read_answer(response);
}

void store(TestNode& node, const std::vector<std::string>& values, std::int32_t partition) {
  ASSERT_EQ(produce(node, batch_of_values(values), {.partition = partition}).error, ErrorCode::kNone);
}

}  // namespace braid::broker

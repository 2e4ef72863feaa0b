#include "tools/bench/sample/traffic_sample.h"

#include <gtest/gtest.h>

#include <map>

#include "protocol/wire/writer.h"
#include "tools/bench/sample/sample_replay.h"

namespace braid::bench::traffic_sample_test {

constexpr std::int64_t kNowMs = 2'000'000'000'000;

/// Three records with the timestamps 100, 300 and 200.
protocol::Bytes fetched_batch(const protocol::BatchProperties& properties, std::size_t value_bytes = 100) {
  const protocol::Bytes value(value_bytes);
  const std::vector<protocol::NewRecord> records{{.timestamp = 100, .value = ByteView(value)},
                                                 {.timestamp = 300, .value = ByteView(value)},
                                                 {.timestamp = 200, .value = ByteView(value)}};
  protocol::Compressor compressor;
  return protocol::build_batch(properties, records, compressor, kMiB).value();
}

ReplayableBatch rewritten(const protocol::Bytes& bytes) {
  return *BatchRewriter(kNowMs).rewrite(protocol::RecordBatch(bytes));
}

TEST(BatchRewriter, KeepsTheCompressedRecordsAndDropsWhatBelongsToTheSource) {
  const protocol::Bytes original = fetched_batch({.base_offset = 77,
                                                  .codec = protocol::Codec::kZstd,
                                                  .log_append_time = 5,
                                                  .producer_id = 9,
                                                  .producer_epoch = 1,
                                                  .base_sequence = 40,
                                                  .transactional = true});
  const ReplayableBatch replayable = rewritten(original);
  const protocol::RecordBatch batch(replayable.bytes);
  EXPECT_TRUE(std::ranges::equal(batch.body(), protocol::RecordBatch(original).body()));
  EXPECT_EQ(batch.attributes(), static_cast<std::int16_t>(protocol::Codec::kZstd));
  EXPECT_EQ(batch.base_offset(), 0);
  EXPECT_FALSE(batch.has_producer_id());
  EXPECT_EQ(batch.max_timestamp(), kNowMs);
  EXPECT_TRUE(batch.crc_matches());
  EXPECT_GT(replayable.uncompressed_bytes, 300U);
}

TEST(BatchRewriter, RenumbersACompactedBatch) {
  protocol::Bytes sparse = fetched_batch({.codec = protocol::Codec::kLz4});
  protocol::Writer(protocol::MutableBytes(sparse).subspan(protocol::batch_layout::kLastOffsetDelta)).i32(50);
  protocol::renew_crc(sparse);
  const ReplayableBatch replayable = rewritten(sparse);
  const protocol::RecordBatch batch(replayable.bytes);
  EXPECT_EQ(batch.last_offset_delta(), 2);
  EXPECT_EQ(batch.codec(), protocol::Codec::kLz4);
  EXPECT_EQ(batch.base_timestamp(), kNowMs - 200);
}

TEST(BatchRewriter, RefusesACorruptBatch) {
  protocol::Bytes bytes = fetched_batch({});
  bytes.back() ^= std::byte{1};
  EXPECT_TRUE(BatchRewriter(kNowMs).rewrite(protocol::RecordBatch(bytes)).has_error());
}

/// The second partition of "busy" was not sampled, and "old" has received nothing lately.
TrafficSample skewed_sample() {
  const SampledTopic busy{"busy",
                          {{"retention.ms", "1000"}},
                          {{900, 900, 3, 0, 1}, {300, 100, 0, 0, 0}, {}},
                          {rewritten(fetched_batch({}))}};
  const SampledTopic old{"old",
                         {{"cleanup.policy", "compact"}, {"retention.ms", "5"}},
                         {{1200, 0, 3, 0, 1}},
                         {rewritten(fetched_batch({}))}};
  return {{old, busy}, true};
}

TEST(ReplaySchedule, GivesEachPartitionItsShareOfTheMix) {
  const TrafficSample sample = skewed_sample();
  const auto percentages = [&](Mix mix) {
    std::map<std::pair<std::size_t, std::int32_t>, double> found;
    ReplaySchedule schedule(sample, mix);
    for (int i = 0; i < 10'000; ++i) {
      const ReplaySchedule::Entry entry = schedule.next();
      found[{entry.topic, entry.partition}] += 0.01;
    }
    return found;
  };
  auto traffic = percentages(Mix::kTraffic);
  EXPECT_EQ(traffic.size(), 2U);
  EXPECT_NEAR((traffic[{1, 0}]), 90, 1.5);
  auto stored = percentages(Mix::kStored);
  EXPECT_NEAR((stored[{0, 0}]), 50, 1.5);
  EXPECT_NEAR((stored[{1, 1}]), 12.5, 1.5);
}

TEST(TrafficSample, EstimatesSharesAndStoredBytes) {
  const TrafficSample sample = skewed_sample();
  const TrafficSummary summary = sample.summary();
  EXPECT_EQ(summary.topics.front().name, "busy");
  EXPECT_DOUBLE_EQ(summary.topics.front().traffic_share, 1);
  EXPECT_DOUBLE_EQ(summary.topics.front().busiest_partition_share, 0.9);
  EXPECT_DOUBLE_EQ(summary.stored_bytes, 800 * summary.topics.front().batch_bytes);
}

TEST(TrafficSample, ACompactedTopicOutlivesTheOthers) {
  TrafficSample sample = skewed_sample();
  EXPECT_TRUE(sample.topics_that_expire_first().empty()) << "only one topic has traffic";
  sample.has_recent_traffic = false;
  EXPECT_EQ(sample.topics_that_expire_first(), std::vector<std::size_t>{1});
}

}  // namespace braid::bench::traffic_sample_test

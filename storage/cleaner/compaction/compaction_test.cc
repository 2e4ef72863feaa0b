#include <gtest/gtest.h>

#include "storage/cleaner/limits.h"
#include "storage/compaction/compactor.h"
#include "storage/env/split_mix.h"
#include "storage/testing/cleaned_store.h"

namespace braid::storage {
namespace {
namespace compaction_test {

using protocol::Codec;

constexpr CleaningPolicy kEager{
    .compacts = true, .dirty_ratio_min = 0, .delete_retention_ms = 1000, .segment_ms = 1, .segment_bytes = 4000};

class Compaction : public CleanedStoreTest {
 protected:
  CleaningPolicy& policy() { return world.policies[CleanedStore::topic_id(1)]; }
  void append_random(int batches, std::uint64_t keys) {
    for (int batch = 0; batch < batches; ++batch) {
      std::vector<KeyValue> records;
      for (int i = 0; i < 8; ++i) {
        records.push_back({std::to_string(random_.next() % keys), {}, world.wall_ms - i});
        if (random_.next() % 5 != 0) records.back().value = std::to_string(random_.next());
      }
      world.append(1, records, {.codec = static_cast<Codec>(batch % (protocol::kCodecLast + 1))});
    }
  }
  /// The compactor does not look into markers, so all have the key "a", which must supersede nothing.
  void append_transactional(std::int64_t producer, const std::optional<std::string>& key) {
    world.append(1, {{key.value_or("a"), "v"}},
                 {.producer_id = producer, .producer_epoch = 0, .transactional = true, .control = !key});
  }
  std::string offsets() {
    std::string text;
    for (const auto& [offset, record] : world.consume(1)) text += std::to_string(offset);
    return text;
  }

 private:
  SplitMix random_{19};
};
INSTANTIATE_TEST_SUITE_P(Layouts, Compaction, testing::ValuesIn(kTestLayouts), layout_test_name);

TEST_P(Compaction, KeepsTheLatestRecordOfEachKeyInEveryCodecAndTombstonesUntilTheirHorizon) {
  world.create(1, kEager);
  append_random(40, 100);
  world.clean(10);
  expect_contents(1, world.latest(1, true));
  restart();
  world.clean(999);
  expect_contents(1, world.latest(1, true));
  world.clean(1);
  expect_contents(1, world.latest(1, false));
  world.clean(5000);
  EXPECT_EQ(world.counters().compactions, 1) << "a clean partition is left alone";
  for (Offset from{0}; from < world.view(1).end; ++from.value)
    EXPECT_GT(protocol::RecordBatch(world.fetch(1, from).value().batches.at(0)).next_offset(), from.value);
}

TEST_P(Compaction, TakesSeveralPassesWhenEvenOneBatchHasMoreKeysThanFit) {
  world.cleaner_settings.key_bytes_max = 500;
  world.create(1, kEager);
  append_random(15, 40);
  world.clean(10);
  expect_contents(1, world.latest(1, true));
  EXPECT_GT(world.counters().compactions, 15);
  world.clean(1000);
  expect_contents(1, world.latest(1, false));
}

TEST_P(Compaction, WaitsForSegmentMsDirtyRatioOrMaximumLag) {
  world.create(1, {{.compacts = true, .compaction_lag_ms_max = 5000, .segment_ms = 1000}});
  fill(1, 20, 10);
  world.clean(999);
  EXPECT_EQ(world.consume(1).size(), 20U);
  world.clean(1);
  EXPECT_EQ(world.consume(1).size(), 10U);
  fill(1, 9, 10);
  world.clean(4999);
  EXPECT_EQ(world.consume(1).size(), 19U);
  world.clean(1);
  expect_contents(1, world.latest(1, true));
}

TEST(IdleCompaction, SkipsChecksBesideManyPartitionsButNotOneThatIsDue) {
  constexpr std::int64_t kBackoffMs = 60'000;
  MemoryFileSystem disk;
  CleanedStore world(disk, Layout::kCommitLog);
  world.commit_log_options.new_store.file_bytes = 64 << 20;
  world.cleaner_settings = {
      .initial_delay_ms = INT64_MAX, .retention_interval_ms = INT64_MAX, .backoff_ms = kBackoffMs};
  ASSERT_TRUE(world.open().has_value());
  for (int topic = 2; topic < 2 + 2 * kPartitionsPerBackoff; ++topic) world.create(topic, CleaningPolicy{});
  world.create(1, {{.compacts = true, .segment_ms = 4 * kBackoffMs}});
  for (const char* value : {"old", "new"}) world.append(1, {{"key", value}});
  world.clean(kBackoffMs);
  const std::int64_t rounds = world.counters().rounds;
  world.clean(kBackoffMs, 2);
  EXPECT_EQ(world.counters().rounds, rounds + 1);
  EXPECT_EQ(world.consume(1).size(), 2U);
  world.clean(kBackoffMs);
  EXPECT_EQ(world.consume(1).size(), 1U);
}

TEST_P(Compaction, LeavesRecordsWithinTheMinimumLagOrAboveTheLastStableOffset) {
  world.create(1, kEager);
  policy().compaction_lag_ms_min = 55;
  fill(1, 20, 10, 10);
  world.clean();
  expect_contents(1, world.appended_from(1, 5));
  world.stable_end = Offset{17};
  world.clean(1000);
  expect_contents(1, world.appended_from(1, 7));
}

TEST_P(Compaction, KeepsTheLastBatchOfAnActiveProducerAndOfTheLogWithoutRecords) {
  world.create(1, kEager);
  for (const int producer : {5, 6})
    world.append(1, {{"k", "a"}, {"k", "b"}},
                 {.codec = Codec::kLz4, .producer_id = producer, .producer_epoch = 0, .base_sequence = 3});
  world.append(1, {{"k", std::nullopt}});
  world.known.producers[6] = {.last_sequence = 4};
  world.clean(1000, 2);
  expect_contents(1, {});
  const ReadBatches read = world.fetch(1, Offset{0}).value();
  ASSERT_EQ(read.batches.size(), 2U);
  EXPECT_EQ(protocol::RecordBatch(read.batches[0]).producer_id(), 6);
  EXPECT_EQ(protocol::RecordBatch(read.batches[0]).last_sequence(), 4);
}

TEST_P(Compaction, RemovesAbortedRecordsAtOnceAndMarkersOneHorizonAfterTheirTransactions) {
  world.create(1, kEager);
  for (const int producer : {5, 5, 6}) {
    append_transactional(producer, "a");
    append_transactional(producer, std::nullopt);
  }
  world.append(1, {{"z", "last"}});
  world.known.aborted = {{5, Offset{2}, Offset{3}}, {6, Offset{4}, Offset{5}}};
  world.known.producers[6] = {.last_offset = Offset{5}};
  world.clean(10);
  EXPECT_EQ(offsets(), "01356");
  EXPECT_TRUE(world.known.aborted.empty());
  world.clean(999);
  EXPECT_EQ(offsets(), "01356");
  world.clean(1);
  EXPECT_EQ(offsets(), "0156") << "1 ends a remaining record, and 5 holds an active producer's epoch";
}

TEST_P(Compaction, KeepsTombstonesAndMarkersUntilEveryReplicaHasThem) {
  world.create(1, kEager);
  append_transactional(5, std::nullopt);
  world.append(1, {{"k", std::nullopt}});
  world.append(1, {{"z", "last"}});
  world.known.replicated_end = Offset{0};
  world.clean(1000, 5);
  EXPECT_EQ(offsets(), "012");
  EXPECT_EQ(world.counters().compactions, 2) << "waiting for a replica does not compact in a loop";
  world.known.replicated_end = Offset{2};
  world.clean(300'000);
  EXPECT_EQ(offsets(), "2");
}

TEST_P(Compaction, SoonRetriesATombstoneThatWaitsOnlyForTheMetadata) {
  world.create(1, kEager);
  world.append(1, {{"k", std::nullopt}});
  world.append(1, {{"z", "last"}});
  world.known.replicated_end = Offset{0};
  world.known.pending_end = Offset{2};
  world.clean(1000, 2);
  EXPECT_EQ(offsets(), "01");
  world.known.replicated_end = Offset{2};
  world.clean(1000);
  EXPECT_EQ(offsets(), "1");
}

TEST_P(Compaction, CombinesWithRetentionAndSurvivesAChangeOfPolicy) {
  world.create(1, kEager);
  fill(1, 20, 1000, 10);
  world.clean();
  policy().retention.ms = 70;
  world.clean();
  expect_contents(1, world.appended_from(1, 13));
  policy() = {};
  fill(1, 20, 1000);
  restart();
  world.clean(10);
  expect_contents(1, world.appended_from(1, 13));
}

TEST_P(Compaction, DeleteRecordsOrDeleteTopicAtAnyMomentWins) {
  for (int topic = 1; topic <= 60; ++topic) {
    const bool deletes_topic = topic % 2 == 0;
    world.create(topic, kEager);
    fill(topic, 14, 500);
    int jobs = 0;
    world.between_jobs = [&] {
      if (jobs++ != topic / 2) return;
      EXPECT_TRUE((deletes_topic ? world.store->remove(world.id(topic)) : world.store->trim(world.id(topic), Offset{6}))
                      .has_value());
    };
    world.clean(10, 6);
    if (deletes_topic) continue;
    expect_contents(topic, world.appended_from(topic, 6));
    ASSERT_TRUE(world.store->remove(world.id(topic)).has_value());
  }
  EXPECT_EQ(world.messages, "");
  EXPECT_TRUE(disk.list(kRelocatedDirectory).value().empty());
}

TEST(Compactor, KeepsAnOversizedBatchAndNeverAgesTombstonesAfterIt) {
  protocol::Compressor compressor;
  const std::string large(5000, 'v');
  const protocol::NewRecord value{.key = protocol::as_bytes("k"), .value = protocol::as_bytes(large)};
  const protocol::NewRecord tombstone{.key = value.key};
  const std::vector<Bytes> batches{
      protocol::build_batch({.codec = Codec::kZstd}, {&value, 1}, compressor, 9000).value(),
      protocol::build_batch({.base_offset = 1}, {&tombstone, 1}, compressor, 9000).value()};
  Compactor compactor({.key_bytes_max = 1000, .content_bytes_max = 1000});
  for (const Bytes& batch : batches) EXPECT_TRUE(compactor.scan(protocol::RecordBatch(batch)).has_value());
  for (const Bytes& batch : batches)
    EXPECT_EQ(compactor.filter(protocol::RecordBatch(batch), false).value().data(), batch.data());
  EXPECT_FALSE(compactor.next_horizon_ms());
}

}  // namespace compaction_test
}  // namespace
}  // namespace braid::storage

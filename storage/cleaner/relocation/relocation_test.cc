#include <gtest/gtest.h>

#include <cstdint>
#include <map>

#include "protocol/testing/document_example.h"
#include "storage/testing/cleaned_store.h"

namespace braid::storage {
namespace {
namespace relocation_test {

constexpr std::int64_t kFileBytes = 128 * 1024;

class Relocation : public CleanedStoreTest {
 protected:
  /// Topic 1 gets 95 % of the bytes and topic 2 the rest, with a round of the cleaner each second.
  void run_mixed_load(const CleaningPolicy& first, const CleaningPolicy& second) {
    world.create(1, first);
    world.create(2, second);
    for (int i = 0; i < 100; ++i) {
      fill(1, 2, 9500);
      fill(2, 1, 930);
      world.clean(1000);
    }
  }
};
INSTANTIATE_TEST_SUITE_P(Layouts, Relocation, testing::Values(Layout::kCommitLog), layout_test_name);

TEST_P(Relocation, ATrickleOfPermanentRecordsPinsNoFilesAndMovesOnce) {
  run_mixed_load({.retention = {.ms = 3000}}, {});
  expect_contents(2, world.appended[2]);
  EXPECT_LE(world.counters().relocated_bytes, world.view(2).size_bytes);
  EXPECT_LE(used_bytes(), 2 * (world.view(1).size_bytes + world.view(2).size_bytes) + 3 * kFileBytes);

  for (const char* const derived : {"checkpoint", "consumequeue"}) ASSERT_TRUE(remove_tree(disk, derived).has_value());
  restart();
  world.clean();
  expect_contents(2, world.appended[2]);
  ASSERT_TRUE(world.store->remove(world.id(2)).has_value());
  world.clean();
  EXPECT_TRUE(disk.list(kRelocatedDirectory).value().empty());
}

TEST_P(Relocation, NothingMovesWithOneRetentionTime) {
  run_mixed_load({.retention = {.ms = 3000}}, {.retention = {.ms = 3000}});
  EXPECT_EQ(world.counters().relocated_bytes, 0);
  EXPECT_LE(used_bytes(), 5 * kFileBytes);
}

TEST_P(Relocation, NothingMovesWhenSizeLimitsExpireTogether) {
  run_mixed_load({.retention = {.bytes = 190'000}}, {.retention = {.bytes = 10'000}});
  EXPECT_EQ(world.counters().relocated_bytes, 0);
}

TEST_P(Relocation, TheSizeCountsEachBatchOnceWhileItMoves) {
  world.create(1, {{.relocate_after_ms = 100}});
  fill(1, 40, 9500, 10);
  const std::int64_t size_bytes = world.view(1).size_bytes;
  ASSERT_GT(size_bytes, 2 * kFileBytes);
  world.between_jobs = [&] { EXPECT_EQ(world.view(1).size_bytes, size_bytes); };

  world.clean();  // up to the middle of a file
  EXPECT_GT(world.counters().relocated_bytes, kFileBytes);
  EXPECT_LT(world.counters().relocated_bytes, size_bytes);
  world.clean(1000);
  EXPECT_EQ(world.counters().relocated_bytes, size_bytes);
  world.between_jobs = nullptr;
  expect_contents(1, world.appended[1]);
}

TEST_P(Relocation, ByAgeKeepsEpochsTimesAndRetention) {
  world.create(1, {{.relocate_after_ms = 100, .segment_bytes = 8000}});
  fill(1, 20, 1000, 10);
  ASSERT_TRUE(world.store->start_epoch(world.id(1), LeaderEpoch{3}).has_value());
  fill(1, 20, 1000, 10);
  world.clean();
  EXPECT_EQ(world.store->table().entry(world.id(1)).boundary.value, 31);
  restart();
  const auto epochs = world.view(1).epochs;
  ASSERT_GE(epochs.size(), 2U);
  EXPECT_EQ(epochs[0], (EpochStart{LeaderEpoch{0}, Offset{0}}));
  EXPECT_EQ(epochs[1], (EpochStart{LeaderEpoch{3}, Offset{20}}));
  for (const auto& [offset, record] : world.appended[1]) {
    const Offset from = world.store->find_time(world.id(1), record.timestamp);
    EXPECT_TRUE(world.decode(world.fetch(1, from, record.timestamp).value()).contains(offset)) << offset;
  }
  for (const int start : {3, 10, 31, 35, 36}) {
    world.policies[CleanedStore::topic_id(1)] = {.retention = {.ms = 400 - 10 * start}};
    world.clean();
    expect_contents(1, world.appended_from(1, start));
    EXPECT_EQ(world.fetch(1, Offset{start - 1}).error(), make_error_code(StorageErrc::offset_out_of_range));
  }
}

class RelocatedEpochs : public CleanedStoreTest {
 protected:
  /// Offsets 0 and 1 of the topic are then relocated, and later records are not.
  void create_relocated(int topic, int epoch) {
    world.create(topic, {{.relocate_after_ms = 0}});
    append_in_epoch(topic, epoch, 2);
    world.clean();
    ASSERT_EQ(world.store->table().entry(world.id(topic)).boundary.value, 2);
  }
  void append_in_epoch(int topic, int epoch, int batches) {
    ASSERT_TRUE(world.store->start_epoch(world.id(topic), LeaderEpoch{epoch}).has_value());
    fill(topic, batches, 10);
  }
  /// Each epoch and its first offset.
  std::map<int, std::int64_t> starts(int topic) const {
    std::map<int, std::int64_t> found;
    for (const EpochStart& each : world.view(topic).epochs) found[each.epoch.value] = each.start.value;
    return found;
  }
};
INSTANTIATE_TEST_SUITE_P(Layouts, RelocatedEpochs, testing::Values(Layout::kCommitLog), layout_test_name);

TEST_P(RelocatedEpochs, AreNotCopiedForEachView) {
  create_relocated(1, 1);
  create_relocated(2, 2);
  const auto first = world.view(1).epochs;
  EXPECT_NE(world.view(2).epochs.data(), first.data()) << "each partition keeps its own";
  ASSERT_EQ(first.size(), 1U);

  // A change to the kept copy would be undone if the next view merged the epochs again.
  world.store->table().find(world.id(1))->merged.epochs.front().epoch = LeaderEpoch{0};
  EXPECT_EQ(world.view(1).epochs.front().epoch, LeaderEpoch{0});
}

TEST_P(RelocatedEpochs, FollowElectionsTruncationsAndTrims) {
  using Starts = std::map<int, std::int64_t>;
  create_relocated(1, 1);
  append_in_epoch(1, 2, 2);
  append_in_epoch(1, 3, 2);
  append_in_epoch(1, 9, 2);
  EXPECT_EQ(starts(1), (Starts{{1, 0}, {2, 2}, {3, 4}, {9, 6}}));

  // The wrapped store returns to as many epochs, with the same first and last.
  ASSERT_TRUE(world.store->truncate(world.id(1), Offset{4}, LeaderEpoch{5}).has_value());
  fill(1, 2, 10);
  append_in_epoch(1, 9, 2);
  EXPECT_EQ(starts(1), (Starts{{1, 0}, {2, 2}, {5, 4}, {9, 6}}));

  for (const auto& [start, expected] :
       std::map<int, Starts>{{1, {{1, 1}, {2, 2}, {5, 4}, {9, 6}}}, {5, {{5, 5}, {9, 6}}}, {7, {{9, 7}}}}) {
    ASSERT_TRUE(world.store->trim(world.id(1), Offset{start}).has_value());
    world.settle();
    EXPECT_EQ(starts(1), expected) << start;
  }
}

TEST_P(Relocation, ManyPartitionsFsyncEachFileOnceAndSurviveAPowerLoss) {
  constexpr int kTopics = 40;
  for (int topic = 0; topic < kTopics; ++topic) {
    world.create(topic, {{.relocate_after_ms = 0}});
    fill(topic, 1, 10);
  }
  std::map<Operation, int> calls;
  disk.observe([&](const MemoryCall& call) {
    if (!call.path.starts_with(kRelocatedDirectory)) return;
    EXPECT_FALSE(call.operation == Operation::kWrite && calls[Operation::kSync] > 0) << "all writes come first";
    ++calls[call.operation];
  });
  world.clean();
  EXPECT_EQ(calls[Operation::kSync], kTopics);
  EXPECT_EQ(calls[Operation::kSyncDirectory], kTopics + 1);
  disk.observe({});
  disk.restart({CutVariant::kDropUnsynced});
  restart();
  for (int topic = 0; topic < kTopics; ++topic) {
    EXPECT_EQ(world.store->table().entry(world.id(topic)).boundary.value, 1);
    expect_contents(topic, world.appended[topic]);
  }
}

TEST_P(Relocation, DeletesTheConsumeQueueFilesOfAnIdlePartition) {
  ASSERT_TRUE(
      world.store->create({CleanedStore::topic_id(1), "t1", QueueId{0}, Offset{kQueueFileUnits - 20}}).has_value());
  fill(1, 40, 10);
  ASSERT_EQ(disk.list("consumequeue/t1/0").value().size(), 2U);
  world.policies[CleanedStore::topic_id(1)].relocate_after_ms = 0;
  world.clean();
  EXPECT_EQ(disk.list("consumequeue/t1/0").value().size(), 0U);
  EXPECT_EQ(world.consume(1), world.appended[1]);
}

TEST_P(Relocation, IsThrottled) {
  world.cleaner_settings.bytes_per_second_max = 20'000;
  world.create(1, {{.relocate_after_ms = 0}});
  fill(1, 10, 5000);
  world.clean();
  EXPECT_GE(world.paused_ms, 5000) << "50 kB read and 50 kB written";
}

TEST_P(Relocation, AMissingCatalogRefusesTheStart) {
  world.create(1, {{.relocate_after_ms = 0}});
  fill(1, 3, 10);
  world.clean();
  ASSERT_TRUE(world.store->remove(*world.store->catalog().partition()).has_value());
  world.settle();
  EXPECT_EQ(world.open().error(), make_error_code(StorageErrc::corrupt));
}

TEST_P(Relocation, AFullDiskWithOnlyTheActiveFileHeals) {
  MemoryFileSystem small({.capacity_bytes = 24 << 20});
  CleanedStore full(small, GetParam());
  full.commit_log_options = {};
  full.commit_log_options.new_store = small_store_options().new_store;
  full.commit_log_options.new_store.file_bytes = 1 << 30;
  ASSERT_TRUE(full.open().has_value());
  full.create(1, {{.retention = {.ms = 1000}}});
  full.create(2, CleaningPolicy{});
  for (int cycle = 0; cycle < 2; ++cycle) {
    int batches = 0;
    while (full.append(1, {{"k", std::string(500'000, 'v')}}) && full.append(2, {{"k", std::string(20'000, 'v')}}))
      ++batches;
    EXPECT_GT(batches, 25) << full.messages;
    full.clean(2000, 6);
  }
  EXPECT_EQ(full.consume(2), full.appended[2]);
}

TEST(RelocationEntry, MatchesTheDocumentAndRejectsEveryTruncation) {
  const RelocationEntry entry{.key = {CleanedStore::topic_id(1), QueueId{2}},
                              .start = Offset{5},
                              .boundary = Offset{5},
                              .age_mark = {Offset{9}, 1000},
                              .epochs = {{LeaderEpoch{0}, Offset{5}}}};
  Bytes documented;
  for (const auto& line : protocol::hex_examples("docs/internals/formats/relocation.md", "catalog-entry"))
    documented.insert(documented.end(), line.bytes.begin(), line.bytes.end());
  protocol::Compressor compressor;
  const auto batch_of = [&](std::size_t size) {
    const protocol::NewRecord record{.timestamp = 0, .value = ByteView(documented).first(size)};
    return protocol::build_batch({}, {&record, 1}, compressor, INT32_MAX).value();
  };
  EXPECT_EQ(encode_relocation_batch(entry, {}).value(), batch_of(documented.size()));
  RelocationEntries entries;
  for (std::size_t size = 0; size <= documented.size(); ++size)
    EXPECT_EQ(replay_relocation_batch(batch_of(size), entries).has_value(), size == documented.size());
}

}  // namespace relocation_test
}  // namespace
}  // namespace braid::storage

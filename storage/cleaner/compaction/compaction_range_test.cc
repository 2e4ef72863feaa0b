// Compaction replaces a partition one range at a time, in steps between which other work changes the partition.
#include <gtest/gtest.h>

#include "storage/env/split_mix.h"
#include "storage/testing/cleaned_store.h"

namespace braid::storage {
namespace {
namespace compaction_range_test {

constexpr CleaningPolicy kEager{.compacts = true, .dirty_ratio_min = 0, .delete_retention_ms = 1000, .segment_ms = 1};
using Table = std::map<std::string, std::int64_t>;

/// The offset of each key's value, as a consumer from `start` ends up with.
Table table_of(const RecordsByOffset& records, Offset start = {}) {
  Table table;
  for (const auto& [offset, record] : records) {
    table.erase(record.key);
    if (record.value && offset >= start.value) table[record.key] = offset;
  }
  return table;
}

class CompactionRanges : public CleanedStoreTest {
 protected:
  void append_random(int batches) {
    for (int batch = 0; batch < batches; ++batch) {
      std::vector<KeyValue> records;
      for (int i = 0; i < 2; ++i) {
        records.push_back({std::to_string(random.next() % 30), {}});
        if (random.next() % 4 != 0) records.back().value = std::string(200, 'v');
      }
      ASSERT_TRUE(world.append(1, records));
    }
  }

  /// Writes 14 MiB of keys four times to a 40 MiB disk. The cleaner runs only when the disk is full.
  void expect_writes_to_continue(int topics, bool in_random_order) {
    constexpr std::uint64_t kKeys = 560;
    MemoryFileSystem small({.capacity_bytes = 40 << 20});
    CleanedStore full(small, GetParam());
    full.commit_log_options.new_store.file_bytes = 1 << 20;
    full.segment_bytes = 1 << 20;
    ASSERT_TRUE(full.open().has_value());
    for (int topic = 0; topic < topics; ++topic) full.create(topic, {{.compacts = true, .segment_ms = 1}});
    int refusals = 0;
    for (std::uint64_t index = 0; index < 4 * kKeys; ++index) {
      const std::uint64_t key = (in_random_order && index >= kKeys ? random.next() : index) % kKeys;
      const KeyValue record{std::to_string(key), std::string(26'000, 'v')};
      for (int attempt = 0; !full.append(static_cast<int>(key) % topics, {record}); ++attempt, ++refusals) {
        ASSERT_LT(attempt, 30) << "writes have stopped at record " << index << "\n" << full.messages;
        full.clean(1000);
      }
    }
    EXPECT_GT(refusals, 0);
    for (int topic = 0; topic < topics; ++topic)
      EXPECT_EQ(table_of(full.consume(topic)), table_of(full.appended[topic]));
  }

  SplitMix random{23};
};
INSTANTIATE_TEST_SUITE_P(Layouts, CompactionRanges, testing::ValuesIn(kTestLayouts), layout_test_name);

TEST_P(CompactionRanges, FreeAFullDiskThatHasNoSpaceForACopyOfThePartition) { expect_writes_to_continue(1, false); }

TEST_P(CompactionRanges, FreeAFullDiskThatSeveralPartitionsShare) { expect_writes_to_continue(4, true); }

TEST_P(CompactionRanges, AFullDiskOverridesTheDirtyRatio) {
  world.create(1, {{.compacts = true, .segment_ms = 1}});
  for (int key = 0; key < 100; ++key) world.append(1, {{std::to_string(key), std::string(5000, 'v')}});
  world.clean(10, 3);
  disk.set_capacity(static_cast<std::uint64_t>(used_bytes()) + 300'000);
  while (world.append(1, {{"0", std::string(5000, 'v')}})) continue;
  disk.set_capacity(100 << 20);
  world.settle();
  ASSERT_LT(world.appended[1].size(), 200U);
  world.clean(10);
  expect_contents(1, world.latest(1, true));
}

TEST_P(CompactionRanges, NeedSpareSpaceThatDoesNotGrowWithThePartition) {
  constexpr std::int64_t kRangeBytes = 40'000;
  world.cleaner_settings.range_bytes_max = kRangeBytes;
  world.create(1, kEager);
  for (int key = 0; key < 200; ++key) world.append(1, {{std::to_string(key), std::string(5000, 'v')}});
  world.clean(10, 3);
  world.append(1, {{"0", "new"}});
  const std::int64_t before_bytes = used_bytes();
  std::int64_t peak_bytes = 0;
  world.between_jobs = [&] { peak_bytes = std::max(peak_bytes, used_bytes()); };
  world.clean(10);
  expect_contents(1, world.latest(1, true));
  EXPECT_LT(peak_bytes - before_bytes, 6 * kRangeBytes) << "the partition has 25 ranges";
  EXPECT_LE(world.store->table().entry(world.id(1)).segments.size(), 60U);
}

TEST_P(CompactionRanges, APowerLossAtEveryCallLeavesEachKeyWithItsLatestValue) {
  world.cleaner_settings.range_bytes_max = 1200;
  world.clean(1000);  // the first tick saves that no topic needs a grace period
  world.create(1, kEager);
  std::size_t cuts = 0;
  std::set<Offset> clean_ends;
  const auto expect_recovery = [&](const MemoryCall& call) {
    if (!call.changes_disk || HasFailure()) return;
    ++cuts;
    const auto image = disk.after_cut({kCutVariants[cuts % kCutVariants.size()], cuts});
    SCOPED_TRACE(testing::Message() << cuts << " before " << name_of(call.operation) << " " << call.path);
    CleanedStore recovered(*image, GetParam());
    recovered.policies = world.policies;
    recovered.wall_ms = world.wall_ms;
    ASSERT_EQ(recovered.open().error(), boost::system::error_code{});
    EXPECT_EQ(table_of(recovered.consume(1)), table_of(world.appended[1]));
    clean_ends.insert(recovered.view(1).compacted_end);
    recovered.clean(1000, 2);
    EXPECT_EQ(recovered.consume(1), world.latest(1, false));
    EXPECT_EQ(recovered.messages, "");
  };
  for (int pass = 0; pass < 2; ++pass) {
    append_random(16);
    disk.observe(expect_recovery);
    world.clean(1000);
    disk.observe({});
  }
  EXPECT_GT(clean_ends.size(), 4U) << "passes were interrupted between ranges";
}

TEST_P(CompactionRanges, KeepAMarkerWhoseRecordsAreInAnEarlierRange) {
  world.cleaner_settings.range_bytes_max = 100;
  world.create(1, kEager);
  const auto append = [&](std::int64_t producer, const std::string& key, bool is_marker) {
    world.append(1, {{key, "v"}},
                 {.producer_id = producer, .producer_epoch = 0, .transactional = true, .control = is_marker});
  };
  append(5, "committed", false);
  append(6, "aborted", false);
  for (int key = 0; key < 5; ++key) world.append(1, {{std::to_string(key), "v"}});
  append(5, "marker", true);
  append(6, "marker", true);
  world.append(1, {{"last", "v"}});
  world.known.aborted = {{6, Offset{1}, Offset{8}}};
  world.clean(1000, 3);
  RecordsByOffset expected = world.appended[1];
  expected.erase(1);
  expected.erase(8);
  expect_contents(1, expected);
}

TEST_P(CompactionRanges, SurviveAppendsDeletionsAndRelocationBetweenSteps) {
  world.cleaner_settings.range_bytes_max = 2000;
  world.cleaner_settings.bytes_per_second_max = 1500;
  CleaningPolicy policy = kEager;
  policy.relocate_after_ms = 0;
  world.create(1, policy);
  append_random(40);
  int pauses = 0;
  world.in_pauses = [&](std::int64_t duration_ms) {
    world.advance(duration_ms);
    ++pauses;
    if (pauses > 3000 || pauses % 20 != 0 || HasFailure()) return;
    append_random(1);
    const PartitionView view = world.view(1);
    if (random.next() % 12 == 0) {
      const auto count = static_cast<std::uint64_t>(view.end.value - view.start.value) / 2 + 1;
      const Offset start{view.start.value + static_cast<std::int64_t>(random.next() % count)};
      ASSERT_TRUE(world.store->trim(world.id(1), start).has_value());
      world.settle();
    }
    EXPECT_EQ(table_of(world.consume(1)), table_of(world.appended[1], world.view(1).start)) << "pause " << pauses;
  };
  while (pauses <= 3000 && !HasFailure()) {
    append_random(1);
    world.clean(10);
  }
  EXPECT_GT(world.counters().compactions, 3);
  EXPECT_EQ(world.counters().errors, 0) << world.messages;
  world.messages.clear();  // the throttle makes erasure late
  EXPECT_EQ(world.counters().relocated_bytes > 0, GetParam() == Layout::kCommitLog);
  world.clean(1000, 4);
  RecordsByOffset expected = world.latest(1, false);
  expected.erase(expected.begin(), expected.lower_bound(world.view(1).start.value));
  expect_contents(1, expected);
  EXPECT_EQ(world.messages, "");
}

TEST_P(CompactionRanges, NewerFilesAreNotDeletedWhileAListedSegmentIsMissing) {
  world.create(1, kEager);
  append_random(5);
  world.clean(10);
  const RelocationEntry entry = world.store->table().entry(world.id(1));
  RelocatedSegment newer = entry.segments.front();
  ++newer.generation;
  const std::string only_copy = relocated_stem(entry.key, newer) + kLogSuffix;
  ASSERT_TRUE(disk.rename(relocated_stem(entry.key, entry.segments.front()) + kLogSuffix, only_copy).has_value());
  restart();
  world.clean();
  EXPECT_TRUE(disk.open(only_copy, {}).has_value());
}

}  // namespace compaction_range_test
}  // namespace
}  // namespace braid::storage

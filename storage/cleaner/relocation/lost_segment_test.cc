// A relocated segment that is missing or damaged costs only its own offsets.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "storage/testing/cleaned_store.h"
#include "storage/testing/env/file_text.h"

namespace braid::storage {
namespace {
namespace lost_segment_test {

constexpr int kDamaged = 1;
constexpr int kHealthy = 2;

struct Loss {
  const char* name;
  std::function<void(MemoryFileSystem&, const RelocationEntry&)> apply;
  std::int64_t begin = 0;  // of the unreadable offsets; the segments hold 0-3, 4-7 and 8-9
  std::int64_t end = 0;
  bool is_logged = true;  // by the cleaner, before a reader finds it
};

std::string path_of(const RelocationEntry& entry, std::size_t index, const char* suffix = kLogSuffix) {
  return relocated_stem(entry.key, entry.segments.at(index)) + suffix;
}

std::vector<Loss> losses() {
  const auto remove = [](std::size_t index, const char* suffix) {
    return [=](MemoryFileSystem& disk, const RelocationEntry& entry) {
      expect_ok(disk.remove_file(path_of(entry, index, suffix)));
    };
  };
  const auto overwrite = [](std::size_t index, const char* suffix, std::uint64_t position) {
    return [=](MemoryFileSystem& disk, const RelocationEntry& entry) {
      expect_ok(disk.damage(path_of(entry, index, suffix), position, protocol::as_bytes("rot")));
    };
  };
  const auto shorten = [](MemoryFileSystem& disk, const RelocationEntry& entry) {
    expect_ok(opened(disk, path_of(entry, 2), {.mode = OpenMode::kWrite})->truncate(6000));
  };
  const auto remove_directory = [](MemoryFileSystem& disk, const RelocationEntry& entry) {
    expect_ok(remove_tree(disk, relocated_directory(entry.key)));
  };
  return {{"oldest", remove(0, kLogSuffix), 0, 4},
          {"middle", remove(1, kLogSuffix), 4, 8},
          {"newest", remove(2, kLogSuffix), 8, 10},
          {"shortened", shorten, 9, 10},
          {"directory", remove_directory, 0, 10},
          {"batch", overwrite(1, kLogSuffix, 6000), 5, 6, false},
          {"batch_length", overwrite(2, kLogSuffix, 8), 8, 9, false},
          {"missing_index", remove(2, kOffsetIndexSuffix), 0, 0, false},
          {"missing_time_index", remove(2, kTimeIndexSuffix), 0, 0, false},
          {"damaged_index", overwrite(1, kOffsetIndexSuffix, 4), 0, 0, false}};
}

void append_and_relocate(CleanedStore& world, int batches) {
  for (int i = 0; i < batches; ++i)
    for (const int topic : {kDamaged, kHealthy}) ASSERT_TRUE(world.append(topic, {{"k", std::string(5000, 'v')}}));
  world.clean(10, 2);
}

void expect_loss_to_stay_local(const Loss& loss, bool restarts) {
  MemoryFileSystem disk;
  CleanedStore world(disk, Layout::kCommitLog);
  expect_ok(world.open());
  for (const int topic : {kDamaged, kHealthy}) world.create(topic, {{.relocate_after_ms = 0, .segment_bytes = 21'000}});
  append_and_relocate(world, 10);
  const RelocationEntry entry = world.store->table().entry(world.id(kDamaged));
  ASSERT_EQ(entry.segments.size(), 3U);
  loss.apply(disk, entry);
  if (restarts) expect_ok(world.open());
  append_and_relocate(world, 30);

  for (const int topic : {kDamaged, kHealthy})
    EXPECT_EQ(world.store->table().entry(world.id(topic)).boundary, Offset{40}) << "relocation goes on";
  EXPECT_EQ(world.consume(kHealthy), world.appended[kHealthy]);
  EXPECT_EQ(world.messages.find("will be retried"), std::string::npos) << world.messages;
  if (loss.is_logged && (restarts || loss.end == 10)) {
    const std::string command =
        "`braid topic delete-records t1 --partition 0 --before-offset " + std::to_string(loss.end) + " --execute`";
    EXPECT_NE(world.messages.find(command), std::string::npos) << world.messages;
  }
  for (Offset offset{39}; offset.value >= 0; --offset.value) {
    const bool is_lost = loss.begin <= offset.value && offset.value < loss.end;
    EXPECT_EQ(world.fetch(kDamaged, offset).has_error(), is_lost) << offset.value;
    if (is_lost) {
      EXPECT_EQ(world.store->find_resume_offset(world.id(kDamaged), offset), Offset{loss.end});
    }
  }
  ASSERT_TRUE(world.store->trim(world.id(kDamaged), Offset{loss.end}).has_value());
  world.store->request_sync();
  world.settle();
  EXPECT_EQ(world.consume(kDamaged), world.appended_from(kDamaged, loss.end));
}

TEST(LostSegment, CostsOnlyItsOwnOffsetsAndTheLogSaysWhereTheyEnd) {
  for (const Loss& loss : losses()) {
    for (const bool restarts : {false, true}) {
      SCOPED_TRACE(testing::Message() << loss.name << (restarts ? " before a start" : " while running"));
      expect_loss_to_stay_local(loss, restarts);
    }
  }
}

class BesideALostSegment : public CleanedStoreTest {
 protected:
  RelocationEntry entry(int topic) { return world.store->table().entry(world.id(topic)); }
  void remove_segment(std::size_t index) {
    expect_ok(disk.remove_file(path_of(entry(kDamaged), index)));
    restart();
  }
  std::size_t count_files() { return names_in(disk, relocated_directory(entry(kDamaged).key)).size(); }
  void trim(int topic, std::int64_t start) {
    ASSERT_TRUE(world.store->trim(world.id(topic), Offset{start}).has_value());
    world.store->request_sync();
    world.settle();
  }
};
INSTANTIATE_TEST_SUITE_P(Layouts, BesideALostSegment, testing::Values(Layout::kCommitLog), layout_test_name);

TEST_P(BesideALostSegment, AShrunkSegmentIsDeletedInItsTurn) {
  world.create(kDamaged, {{.relocate_after_ms = 0, .segment_ms = 1000, .segment_bytes = 21'000}});
  fill(kDamaged, 12, 5000);
  world.clean(10, 2);
  remove_segment(1);
  for (const std::int64_t start : {1, 2, 4}) {
    const std::string before = path_of(entry(kDamaged), 0);
    trim(kDamaged, start);
    world.clean(1000, 3);
    EXPECT_EQ(entry(kDamaged).segments.front().info.base, Offset{start});
    EXPECT_TRUE(disk.open(before, {}).has_error()) << before;
  }
}

TEST_P(BesideALostSegment, OtherPartitionsAreStillMeasuredAndShrunk) {
  world.create(kDamaged, {{.relocate_after_ms = 0}});
  world.create(kHealthy, {{.relocate_after_ms = 0, .segment_ms = 1000}});
  fill(kDamaged, 200, 5000);
  fill(kHealthy, 4, 5000);
  world.clean(10, 2);
  trim(kDamaged, 1);
  remove_segment(0);
  world.clean(1, 40);  // as many reads of the lost segment would use up the allowance for measuring
  trim(kHealthy, 2);
  world.clean(500, 8);
  EXPECT_EQ(entry(kHealthy).segments.front().info.base, Offset{2});
}

/// The topic has 20 unique keys, one in each batch, and each of its segments gets three of them.
class DamagedCompaction : public BesideALostSegment {
 protected:
  void SetUp() override {
    BesideALostSegment::SetUp();
    world.cleaner_settings.range_bytes_max = 20'000;
    world.create(kDamaged, {{.compacts = true, .dirty_ratio_min = 0, .segment_ms = 1}});
    write_all_keys();
  }
  void write_all_keys() {
    for (int key = 0; key < 20; ++key) world.append(kDamaged, {{"old" + std::to_string(key), std::string(5000, 'v')}});
  }
  void corrupt(const std::string& path, std::uint64_t position) {
    expect_ok(disk.damage(path, position, protocol::as_bytes("rot")));
    restart();
  }
  /// What a consumer gets that skips the offsets of this segment.
  RecordsByOffset consume_around(const SegmentInfo& hole) {
    RecordsByOffset records;
    for (Offset next{0}; next < world.view(kDamaged).end;) {
      const auto read = world.fetch(kDamaged, next);
      if (read.has_value()) records.merge(world.decode(*read));
      EXPECT_TRUE(read.has_value() || next < hole.end) << next.value;
      next = read.has_value() ? Offset{protocol::RecordBatch(read->batches.back()).next_offset()}
                              : std::max(hole.end, Offset{next.value + 1});
    }
    records.erase(records.lower_bound(hole.base.value), records.lower_bound(hole.end.value));
    return records;
  }
  void expect_compaction_around(const SegmentInfo& hole, const std::string& path) {
    for (int round = 0; round < 3; ++round) {
      write_all_keys();
      world.clean(10, 3);
      EXPECT_EQ(consume_around(hole), world.latest(kDamaged, true));
      EXPECT_EQ(count_files(), 3 * entry(kDamaged).segments.size() - (disk.open(path, {}).has_value() ? 0 : 1));
    }
    EXPECT_NE(world.messages.find("because " + path + " is missing or damaged"), std::string::npos) << world.messages;
    const std::int64_t written_bytes = world.counters().compaction_written_bytes;
    world.clean(10, 3);
    EXPECT_EQ(world.counters().compaction_written_bytes, written_bytes);
  }
  void expect_no_rewrite_until_deleted(std::int64_t resume) {
    fill(kDamaged, 20, 100);
    world.clean(10);
    int writes = 0;
    disk.observe([&](const MemoryCall& call) {
      if (call.changes_disk && call.path.starts_with(kRelocatedDirectory) && call.path.ends_with(kLogSuffix)) ++writes;
    });
    world.clean(10, 3);  // erasure may relocate the new records
    writes = 0;
    world.clean(10, 3);
    disk.observe({});
    EXPECT_EQ(writes, 0);
    EXPECT_EQ(world.cleaner->status()->blocked_compactions, 1);
    EXPECT_EQ(world.messages.find("is blocked"), world.messages.rfind("is blocked"));
    const std::string line =
        world.messages.substr(std::min(world.messages.find("compaction of t1-0 is blocked"), world.messages.size()));
    for (const std::string& command :
         {"`braid topic delete-records t1 --partition 0 --before-offset " + std::to_string(resume) + " --execute`",
          std::string("`braid topic alter t1 --config cleanup.policy=compact,delete --config retention.ms=-1")})
      EXPECT_LT(line.find(command), line.find('\n')) << line;

    trim(kDamaged, resume);
    world.clean(10, 2);
    EXPECT_EQ(world.cleaner->status()->blocked_compactions, 0);
    RecordsByOffset expected = world.latest(kDamaged, true);
    expected.erase(expected.begin(), expected.lower_bound(resume));
    EXPECT_EQ(world.consume(kDamaged), expected);
  }
};
INSTANTIATE_TEST_SUITE_P(Layouts, DamagedCompaction, testing::ValuesIn(kTestLayouts), layout_test_name);

TEST_P(DamagedCompaction, ContinuesAroundALostSegment) {
  world.clean(10, 2);
  const RelocationEntry before = entry(kDamaged);
  remove_segment(3);
  expect_compaction_around(before.segments.at(3).info, path_of(before, 3));
}

TEST_P(DamagedCompaction, ContinuesAroundACorruptBatchInTheFirstSegment) {
  world.clean(10, 2);
  const RelocationEntry before = entry(kDamaged);
  corrupt(path_of(before, 0), 6000);
  expect_compaction_around(before.segments.at(0).info, path_of(before, 0));
}

TEST_P(DamagedCompaction, EndsAPassThatEndsWithALostSegment) {
  world.policies.begin()->second.delete_retention_ms = 1000;
  world.append(kDamaged, {{"old0", std::nullopt}});
  write_all_keys();
  world.append(kDamaged, {{"old1", std::nullopt}});
  world.clean(10, 2);
  ASSERT_TRUE(entry(kDamaged).compaction.horizon_ms);
  remove_segment(entry(kDamaged).segments.size() - 1);
  world.clean(1000, 4);
  EXPECT_EQ(world.counters().compactions, 1);
}

TEST_P(DamagedCompaction, ARestoredSegmentBringsNoDeletedKeyBack) {
  world.clean(10, 2);
  const std::string path = path_of(entry(kDamaged), 0);
  const std::string saved = text_of(disk, path);
  remove_segment(0);
  world.append(kDamaged, {{"old1", std::nullopt}});
  for (const bool is_restored : {false, true}) {
    if (is_restored) put_text(disk, path, 0, saved);
    restart();
    for (int round = 0; round < 3; ++round) {
      world.append(kDamaged, {{"new", "value"}});
      world.clean(10, 2);
    }
    EXPECT_EQ(world.decode(world.fetch(kDamaged, Offset{20}).value()).contains(20), !is_restored) << "the tombstone";
  }
  EXPECT_EQ(world.consume(kDamaged), world.latest(kDamaged, false));
}

TEST_P(DamagedCompaction, OtherPartitionsReadNoMoreAfterAnError) {
  world.create(kHealthy, {{.compacts = true, .dirty_ratio_min = 0, .segment_ms = 1}});
  for (int key = 0; key < 20; ++key) world.append(kHealthy, {{std::to_string(key), std::string(5000, 'v')}});
  world.clean(10, 2);
  const std::string directory = relocated_directory(entry(kHealthy).key);
  const auto count_calls_of_a_pass = [&] {
    int calls = 0;
    world.append(kHealthy, {{"new", "value"}});
    disk.observe([&](const MemoryCall& call) { calls += !call.changes_disk && call.path.starts_with(directory); });
    world.clean(10, 2);
    disk.observe({});
    return calls;
  };
  count_calls_of_a_pass();
  const int calls = count_calls_of_a_pass();
  expect_ok(disk.remove_file(path_of(entry(kDamaged), 3)));
  write_all_keys();
  world.clean(10, 2);
  ASSERT_GT(world.counters().errors, 0);
  EXPECT_LE(count_calls_of_a_pass(), calls);
}

// The clean end would tell readers that the segment has no aborted records.
TEST_P(DamagedCompaction, WaitsForALostSegmentThatMayHoldAbortedRecords) {
  if (GetParam() == Layout::kPartition) world.clean(10, 2);
  world.policies.begin()->second = {.relocate_after_ms = 0, .segment_bytes = 20'000};
  world.clean(10, 2);
  const SegmentInfo lost = entry(kDamaged).segments.at(3).info;
  remove_segment(3);
  world.known.aborted = {{7, lost.base, Offset{19}}};
  world.policies.begin()->second = {.compacts = true, .dirty_ratio_min = 0, .segment_ms = 1};
  if (GetParam() == Layout::kCommitLog) return expect_no_rewrite_until_deleted(lost.end.value);
  write_all_keys();
  world.clean(10, 2);
  EXPECT_EQ(entry(kDamaged).compaction.clean_end, Offset{40}) << "an earlier pass has removed them";
}

TEST_P(DamagedCompaction, ACorruptBatchInTheLayoutsOwnFilesIsLoggedWithTheCommand) {
  expect_ok(world.close());
  const std::string path =
      GetParam() == Layout::kCommitLog ? log_file_path(LogPosition{0}) : segment_stem("t1-0", Offset{0}) + kLogSuffix;
  corrupt(path, text_of(disk, path).find("old1"));
  expect_no_rewrite_until_deleted(2);
}

}  // namespace lost_segment_test
}  // namespace
}  // namespace braid::storage

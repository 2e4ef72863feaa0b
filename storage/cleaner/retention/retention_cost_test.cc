// What retention and a restart read, and how long deleted records stay in segments. Reads are counted in whole pages at
// the file-system seam.
#include <gtest/gtest.h>

#include <algorithm>
#include <cctype>
#include <cstdint>
#include <memory>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "storage/env/passing_file_system.h"
#include "storage/testing/cleaned_store.h"

namespace braid::storage::retention_cost_test {
namespace {

constexpr std::int64_t kMinuteMs = 60'000;
constexpr std::int64_t kHourMs = 60 * kMinuteMs;
constexpr std::int64_t kCheckMs = 5 * kMinuteMs;
constexpr std::int64_t kMiB = 1 << 20;

class PageCountingFiles final : public PassingFileSystem {
 public:
  using PassingFileSystem::PassingFileSystem;

  Result<std::unique_ptr<File>> open(std::string_view path, OpenOptions options) override {
    TRY(std::unique_ptr<File> file, PassingFileSystem::open(path, options));
    return std::make_unique<CountedFile>(std::move(file), std::string(path), pages);
  }
  /// What a cold page cache would have loaded since the last call.
  std::int64_t take_read_bytes() { return std::ssize(std::exchange(pages, {})) * kBlockBytes; }

  using Pages = std::set<std::pair<std::string, std::uint64_t>>;
  Pages pages;

 private:
  class CountedFile final : public PassingFile {
   public:
    CountedFile(std::unique_ptr<File> file, std::string path, Pages& read)
        : PassingFile(std::move(file)), path_(std::move(path)), pages_(read) {}

   private:
    Result<std::size_t> read_some(std::uint64_t at, MutableBytes into) override {
      constexpr auto kPage = static_cast<std::uint64_t>(kBlockBytes);
      TRY(const std::size_t bytes, PassingFile::read_some(at, into));
      for (std::uint64_t page = at / kPage; page * kPage < at + bytes; ++page) pages_.emplace(path_, page);
      return bytes;
    }

    const std::string path_;
    Pages& pages_;
  };
};

enum class Home : std::uint8_t { kCommitLog, kRelocated, kPartitionLayout };
std::string home_name(const testing::TestParamInfo<Home>& test) {
  return test.param == Home::kCommitLog ? "commitlog" : test.param == Home::kRelocated ? "relocated" : "partition";
}

/// A store with large files, whose records end up in the given home. Each value begins with its offset in brackets.
class History : public testing::TestWithParam<Home> {
 protected:
  void SetUp() override {
    world.commit_log_options.new_store.file_bytes = world.segment_bytes = 64 * kMiB;
    world.commit_log_options.checkpoint_interval_bytes = kMiB;
    world.commit_log_options.queue_memory_bytes = 4000;
    world.cleaner_settings.retention_interval_ms = kCheckMs;
    restart();
  }
  void restart() {
    disk.restart({CutVariant::kKeepAll});
    ASSERT_TRUE(world.open().has_value());
  }
  void create(int topic, CleaningPolicy created) {
    if (GetParam() == Home::kRelocated) created.relocate_after_ms = 0;
    world.create(topic, created);
  }
  CleaningPolicy& policy(int topic) { return world.policies[CleanedStore::topic_id(topic)]; }
  /// Appends a batch that is dated back by `age_ms`.
  void append(int topic, std::size_t bytes, std::int64_t age_ms = 0, int records = 1) {
    std::vector<KeyValue> batch;
    for (int i = 0; i < records; ++i) {
      std::string value = "[[" + std::to_string(world.view(topic).end.value + i) + "]]";
      value.resize(bytes / static_cast<std::size_t>(records), 'v');
      batch.push_back({"k", value, world.wall_ms - age_ms});
    }
    ASSERT_TRUE(world.append(topic, batch));
  }
  /// The lowest offset that a search of the segment files finds.
  std::int64_t first_stored_offset(const std::string& directory = "") {
    std::int64_t first = INT64_MAX;
    const std::vector<DirectoryEntry> entries = disk.list(directory).value();
    for (const DirectoryEntry& entry : entries) {
      const std::string path = directory.empty() ? entry.name : directory + "/" + entry.name;
      if (entry.kind == FileKind::kDirectory) first = std::min(first, first_stored_offset(path));
      if (!path.ends_with(".log")) continue;
      Bytes head(1000);
      EXPECT_TRUE(disk.open(path, {}).value()->read(0, head).has_value());
      const std::string text(protocol::as_text(head));
      if (const std::size_t at = text.find("[["); at != std::string::npos && std::isdigit(text[at + 2]) != 0)
        first = std::min<std::int64_t>(first, std::stoll(text.substr(at + 2)));
    }
    return first;
  }
  void expect_intact(int topic, std::int64_t start) {
    EXPECT_EQ(world.view(topic).start.value, start);
    EXPECT_TRUE(world.consume(topic) == world.appended_from(topic, start));
    const std::int64_t padding_bytes = GetParam() == Home::kCommitLog ? 7 * world.view(topic).end.value : 0;
    EXPECT_LE(world.view(topic).size_bytes, world.consumed_bytes);
    EXPECT_GE(world.view(topic).size_bytes, world.consumed_bytes - padding_bytes);
  }

  MemoryFileSystem disk;
  PageCountingFiles files{disk};
  CleanedStore world{files, GetParam() == Home::kPartitionLayout ? Layout::kPartition : Layout::kCommitLog};
};

using RetentionCost = History;
INSTANTIATE_TEST_SUITE_P(Homes, RetentionCost,
                         testing::Values(Home::kCommitLog, Home::kRelocated, Home::kPartitionLayout), home_name);

TEST_P(RetentionCost, CutsComeFromTheIndexes) {
  // Small batches, and batches of which a page of the ConsumeQueue's time index covers all.
  for (const auto& [topic, batches, bytes] : {std::tuple{1, 3000, 2000}, {2, 200, 30'000}}) {
    SCOPED_TRACE(bytes);
    create(topic, {});
    for (int i = 0; i < batches; ++i) append(topic, static_cast<std::size_t>(bytes), (batches - i) * kMinuteMs, 1);
    world.clean(0, 2);
    const std::int64_t batch_bytes = world.view(topic).size_bytes / batches;

    files.take_read_bytes();
    policy(topic).retention.ms = kCheckMs + batches * 53 / 100 * kMinuteMs;
    world.clean(kCheckMs);
    EXPECT_LT(files.take_read_bytes(), 600'000);
    expect_intact(topic, batches * 47 / 100);

    files.take_read_bytes();
    policy(topic).retention.ms = -1;
    policy(topic).retention.bytes = batches * 11 / 100 * batch_bytes - batch_bytes / 2;
    world.clean(kCheckMs);
    EXPECT_LT(files.take_read_bytes(), 250'000);
    const std::int64_t start = world.view(topic).start.value;
    EXPECT_LE(start, batches * 89 / 100);
    EXPECT_GE(start, batches * 88 / 100);
    expect_intact(topic, start);
  }
}

TEST_P(RetentionCost, AnIndexSkipsNeitherAYoungNorAnUndatedBatch) {
  for (const int topic : {1, 2}) {
    create(topic, {});
    for (int i = 0; i < 700; ++i) {
      const std::int64_t odd_age_ms = topic == 1 ? 0 : world.wall_ms + 1;
      append(topic, 1500, i == 450 ? odd_age_ms : 10 * kHourMs - i);
    }
    policy(topic).retention.ms = kHourMs;
    world.clean(kCheckMs, 2);
    expect_intact(topic, 450);
  }
}

TEST_P(RetentionCost, OneCheckContinuesPastAFileWhoseYoungestBatchIsDeleted) {
  create(1, {});
  world.segment_bytes = kMiB;
  for (int i = 0; i < 100; ++i) append(1, 30'000, i == 0 || i == 99 ? 0 : 10 * kHourMs);
  world.clean(0, 2);
  ASSERT_TRUE(world.store->trim(world.id(1), Offset{1}).has_value());
  policy(1).retention.ms = kHourMs;
  world.clean(kCheckMs);
  expect_intact(1, 99);
}

TEST_P(RetentionCost, ARestartReadsNoRecordsToLearnSizes) {
  constexpr int kTopics = 8;
  for (int topic = 1; topic <= kTopics; ++topic) {
    create(topic, {.retention = {.ms = 1000 * kHourMs}, .segment_ms = kHourMs});
    for (int i = 0; i < 20; ++i) append(topic, 30'000, 100 * kHourMs, 10);
  }
  world.clean(0, 2);
  for (int topic = 1; topic <= kTopics; ++topic)
    ASSERT_TRUE(world.store->trim(world.id(topic), Offset{10}).has_value());
  world.settle();
  restart();
  files.take_read_bytes();
  world.clean(15'000, 4);
  EXPECT_LT(files.take_read_bytes(), kTopics * 120'000) << "of 600 kB each";
  for (int topic = 1; topic <= kTopics; ++topic) {
    expect_intact(topic, 10);
    EXPECT_EQ(world.view(topic).size_bytes, world.consumed_bytes);
  }
}

TEST_P(RetentionCost, ACompactionCheckFindsTheCleanableSizeInTheIndexes) {
  create(1, {.compacts = true, .dirty_ratio_min = 0.6, .compaction_lag_ms_min = kHourMs, .segment_ms = 1});
  for (int i = 0; i < 200; ++i) world.append(1, {{std::to_string(i), std::string(3000, 'v'), world.wall_ms - kHourMs}});
  world.clean(kCheckMs, 2);
  for (int i = 0; i < 600; ++i) append(1, 3000, i < 200 ? 10 * kHourMs - i : 0);
  world.clean(kCheckMs, 2);
  files.take_read_bytes();
  world.clean(kCheckMs);
  EXPECT_LT(files.take_read_bytes(), 200'000);
  EXPECT_EQ(world.view(1).compacted_end.value, 200);
  policy(1).dirty_ratio_min = 0.45;
  world.clean(kCheckMs);
  EXPECT_EQ(world.view(1).compacted_end.value, 400);
}

using SegmentErasure = History;
INSTANTIATE_TEST_SUITE_P(Homes, SegmentErasure, testing::Values(Home::kRelocated, Home::kPartitionLayout), home_name);

TEST_P(SegmentErasure, ALoweredRetentionEmptiesLongSegmentsOnTimeAndCopiesThemOnce) {
  constexpr std::int64_t kHours = 28 * 24;
  constexpr std::int64_t kKeptHours = 156;
  create(1, {.segment_ms = kHourMs});
  for (std::int64_t i = 0; i < 2 * kHours; ++i) append(1, 3000, (2 * kHours - i) * kHourMs / 2);
  const std::int64_t written_ms = world.wall_ms;
  world.clean(0, 2);
  policy(1).retention.ms = kKeptHours * kHourMs;
  const auto first_younger_than = [&](std::int64_t age_ms) {
    return (world.wall_ms - age_ms - (written_ms - kHours * kHourMs) + kHourMs / 2 - 1) / (kHourMs / 2);
  };
  for (int check = 0; check < 12 * 30; ++check) {
    world.clean(kCheckMs);
    ASSERT_LE(world.view(1).start.value, first_younger_than(kKeptHours * kHourMs));
    ASSERT_GE(world.view(1).start.value, first_younger_than(kKeptHours * kHourMs + kHourMs / 2));
    ASSERT_GE(first_stored_offset(), first_younger_than((kKeptHours + 1) * kHourMs + kCheckMs)) << check;
  }
  EXPECT_LT(world.counters().shrinking_written_bytes, kMiB) << "the rest of one segment";
  const Offset start = world.view(1).start;
  restart();
  world.clean();
  expect_intact(1, start.value);
  EXPECT_EQ(world.messages, "");
}

TEST_P(SegmentErasure, DeleteRecordsTakesEffectOnAQuietPartitionAlsoAcrossRestarts) {
  create(1, {.segment_ms = kHourMs});
  for (int i = 0; i < 10; ++i) append(1, 1000, 0, 2);
  world.clean(0, 2);
  ASSERT_TRUE(world.store->trim(world.id(1), Offset{5}).has_value());
  world.clean();
  world.clean(kCheckMs, 11);
  EXPECT_EQ(first_stored_offset(), 0) << "it is not copied before it has to be";
  world.clean(kCheckMs);
  EXPECT_EQ(first_stored_offset(), 4) << "the batch of the log start is still served";
  world.clean(kHourMs, 3);
  EXPECT_EQ(world.counters().shrinking_written_bytes, world.view(1).size_bytes) << "one copy";
  expect_intact(1, 5);

  ASSERT_TRUE(world.store->trim(world.id(1), Offset{12}).has_value());
  world.settle();
  for (int run = 0; run < 2; ++run) {
    restart();
    world.clean(kCheckMs, 6);
  }
  EXPECT_EQ(first_stored_offset(), 12);
  append(1, 1000);
  world.clean(kCheckMs);
  expect_intact(1, 12);
}

TEST_P(SegmentErasure, CompactedRecordsLeaveAFileThatStillHoldsUncompactedOnes) {
  create(1, {.compacts = true, .dirty_ratio_min = 0, .compaction_lag_ms_min = 100 * kHourMs, .segment_ms = kHourMs});
  for (int i = 0; i < 10; ++i) append(1, 1000, i < 5 ? 101 * kHourMs : 0);
  world.clean(kCheckMs, 14);
  EXPECT_EQ(first_stored_offset(), 4);
  EXPECT_TRUE(world.consume(1) == world.appended_from(1, 4));
}

TEST_P(SegmentErasure, APowerLossAtAnyCallLosesNothing) {
  create(1, {.retention = {.ms = 100 * kHourMs}});
  for (int i = 0; i < 6; ++i) append(1, 1000, (6 - i) * kHourMs);
  world.clean(0, 2);
  ASSERT_TRUE(world.store->trim(world.id(1), Offset{2}).has_value());
  world.clean();
  policy(1).segment_ms = kHourMs;
  disk.observe([&](const MemoryCall& call) {
    if (!call.changes_disk) return;
    const auto image = disk.after_cut({CutVariant::kReorderedFiles, disk.changes()});
    CleanedStore recovered(*image, GetParam() == Home::kRelocated ? Layout::kCommitLog : Layout::kPartition);
    ASSERT_TRUE(recovered.open().has_value());
    recovered.clean();
    EXPECT_TRUE(recovered.consume(1) == world.appended_from(1, 2));
  });
  world.clean(kHourMs);
  disk.observe({});
  EXPECT_EQ(first_stored_offset(), 2);
}

TEST_P(SegmentErasure, ASlowCopyToleratesAppendsDeletionsAndATruncation) {
  for (const int topic : {1, 2}) {
    create(topic, {.segment_ms = kHourMs});
    for (int i = 0; i < 20; ++i) append(topic, 1000);
    world.clean(0, 2);
    ASSERT_TRUE(world.store->trim(world.id(topic), Offset{2}).has_value());
    world.clean();
    world.cleaner_settings.bytes_per_second_max = 4000;
    const std::int64_t change_at_ms = world.uptime_ms + kHourMs + 4000;
    bool has_changed = false;
    world.in_pauses = [&](std::int64_t duration_ms) {
      world.advance(duration_ms);
      if (world.uptime_ms < change_at_ms || std::exchange(has_changed, true)) return;
      if (topic == 2) {
        ASSERT_TRUE(world.store->truncate(world.id(2), Offset{6}).has_value());
        world.appended[2].erase(world.appended[2].find(6), world.appended[2].end());
      }
      append(topic, 2000);
      ASSERT_TRUE(world.store->trim(world.id(topic), Offset{4}).has_value());
    };
    world.clean(kHourMs);
    world.in_pauses = nullptr;
    world.cleaner_settings.bytes_per_second_max = 0;
    EXPECT_TRUE(has_changed);
    world.clean(kHourMs, 2);
    EXPECT_EQ(first_stored_offset(), 4);
    restart();
    world.clean();
    expect_intact(topic, 4);
  }
  EXPECT_EQ(world.messages, "");
}

using RelocatedSegments = History;
INSTANTIATE_TEST_SUITE_P(Homes, RelocatedSegments, testing::Values(Home::kRelocated), home_name);

TEST_P(RelocatedSegments, RollByTimeSoThatSteadyRetentionCopiesNothingAgain) {
  create(1, {.retention = {.ms = 6 * kHourMs}, .segment_ms = kHourMs});
  std::int64_t appended_bytes = 0;
  for (int check = 0; check < 12 * 12; ++check) {
    const std::int64_t before_bytes = world.view(1).size_bytes;
    append(1, 1000);
    appended_bytes += world.view(1).size_bytes - before_bytes;
    world.clean(kCheckMs);
    ASSERT_GE(first_stored_offset(), check - 12 * 7 - 1);
  }
  EXPECT_EQ(world.counters().relocated_bytes, appended_bytes);
  EXPECT_EQ(world.counters().shrinking_written_bytes, 0);
}

TEST_P(RelocatedSegments, AreASixteenthOfTheirPartition) {
  create(1, {});
  for (int i = 0; i < 700; ++i) append(1, 30'000);
  world.clean(0, 2);
  const RelocationEntry entry = world.store->table().entry(world.id(1));
  EXPECT_EQ(entry.boundary.value, 700);
  for (const RelocatedSegment& segment : entry.segments) EXPECT_LE(segment.info.bytes, world.view(1).size_bytes / 16);
}

}  // namespace
}  // namespace braid::storage::retention_cost_test

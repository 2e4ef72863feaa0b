// Volumes that are small, full, short of inodes, or without real preallocation, with the default file sizes.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "storage/cleaner/survey/space_report.h"
#include "storage/commitlog/maintenance/space_reserve.h"
#include "storage/inspect/verify_shard.h"
#include "storage/space/volume_sizes.h"
#include "storage/testing/cleaned_store.h"
#include "storage/testing/inspect_lines.h"
#include "storage/testing/quirky_volume.h"

namespace braid::storage {
namespace {
namespace small_volume_test {

constexpr std::int64_t kMiB = 1 << 20;
constexpr std::int64_t kGiB = 1 << 30;
constexpr std::int64_t kValueBytes = 100'000;

class SmallVolume : public testing::TestWithParam<Layout> {
 protected:
  void open(std::int64_t volume_bytes) {
    disk.set_capacity(static_cast<std::uint64_t>(volume_bytes));
    use_default_sizes(world);
    ASSERT_EQ(world.open().error(), boost::system::error_code{});
  }
  static void use_default_sizes(CleanedStore& of) {
    of.commit_log_options = {};
    of.commit_log_options.new_store = small_store_options().new_store;
    of.commit_log_options.new_store.file_bytes = of.segment_bytes = kGiB;
    of.commit_log_options.reserve_bytes_min = kSpaceReserveBytesMin;
    of.commit_log_options.tail_bytes = 4 * kMiB;
  }
  void create(int count, const CleaningPolicy& policy = {}) {
    for (topics = 0; topics < count; ++topics) world.create(topics, policy);
  }
  bool append(std::int64_t value_bytes = kValueBytes) {
    const bool is_accepted =
        world.append(next % topics, {{"k", std::string(static_cast<std::size_t>(value_bytes), 'v')}});
    next += is_accepted ? 1 : 0;
    return is_accepted;
  }
  void fill() {
    while (append()) continue;
  }
  /// Writes so much, with a round of the cleaner after each MiB. Returns false at the first refusal.
  bool write(std::int64_t bytes) {
    for (std::int64_t batch = 0; batch < bytes / kValueBytes; ++batch) {
      if (!append()) return false;
      if (batch % 10 == 0) world.clean(1000);
    }
    return true;
  }
  bool resumes() {
    for (int round = 0; round < 10; ++round) {
      world.clean(1000);
      if (append()) return true;
    }
    return false;
  }
  void limit_to(std::int64_t bytes) {
    for (auto& [topic, policy] : world.policies) policy.retention.bytes = bytes / topics;
  }
  void expect_records(CleanedStore& of) {
    for (int topic = 0; topic < topics; ++topic)
      EXPECT_TRUE(of.consume(topic) == world.appended_from(topic, of.view(topic).start.value)) << "t" << topic;
  }
  static void expect_no_damage(FileSystem& files) {
    InspectLines lines;
    verify_shard(files, "", InspectFormat::kText, lines);
    EXPECT_EQ(lines.findings, std::vector<std::string>{});
  }
  /// Deletes the same number of batches from each topic, and at most one each more than asked for.
  void delete_oldest(std::int64_t bytes) {
    for (int topic = 0; topic < topics; ++topic) {
      const PartitionView view = world.view(topic);
      const Offset start = std::min(view.end, Offset{view.start.value + bytes / topics / kValueBytes + 1});
      ASSERT_TRUE(world.store->trim(world.id(topic), start).has_value());
    }
    world.settle();
  }
  /// A full directory whose files ignore the size of the volume.
  void fill_like_an_earlier_release(std::int64_t volume_bytes, int topic_count,
                                    std::int64_t value_bytes = kValueBytes) {
    volume.reports_size = false;
    open(volume_bytes + 8 * kMiB);
    create(topic_count);
    while (disk.space().value().available_bytes > 8 * kMiB && append(value_bytes)) continue;
    disk.set_capacity(disk.space().value().total_bytes - disk.space().value().available_bytes);
    volume.reports_size = true;
    disk.restart({CutVariant::kKeepAll});
    ASSERT_EQ(world.open().error(), boost::system::error_code{});
    while (append(value_bytes)) continue;
  }

  MemoryFileSystem disk;
  QuirkyVolume volume{disk};
  CleanedStore world{volume, GetParam()};
  int topics = 0;
  int next = 0;
};
INSTANTIATE_TEST_SUITE_P(Layouts, SmallVolume, testing::ValuesIn(kTestLayouts), layout_test_name);

TEST(VolumeSizes, ChangeOnlyWhatIsTooLargeForTheVolume) {
  EXPECT_EQ(VolumeSizes(20 * kGiB).log_file_bytes(kGiB), kGiB);
  EXPECT_EQ(VolumeSizes(20 * kGiB).segment_bytes(kGiB, kMiB), kGiB);
  EXPECT_EQ(VolumeSizes(DiskSpace{}).log_file_bytes(kGiB), kGiB) << "the size is unknown";
  EXPECT_EQ(VolumeSizes(kGiB).log_file_bytes(128 * kMiB), 128 * kMiB) << "the operator has chosen it";
  EXPECT_EQ(VolumeSizes(16 * kGiB).log_file_bytes(2 * kGiB), 2 * kGiB) << "the operator has chosen it";
  EXPECT_EQ(VolumeSizes(kGiB).log_file_bytes(kGiB), 16 * kMiB);
  EXPECT_EQ(VolumeSizes(kGiB).segment_bytes(kGiB, 160 * kMiB), 10 * kMiB);
}

TEST_P(SmallVolume, NoWriteIsRefusedWithRetentionAtFourFifths) {
  world.cleaner_settings.retention_interval_ms = 300'000;
  open(128 * kMiB);
  create(4);
  limit_to(128 * kMiB / 5 * 4);
  EXPECT_TRUE(write(160 * kMiB)) << next << " batches; " << world.messages;
  EXPECT_EQ(world.counters().errors, 0) << world.messages;
  disk.restart({CutVariant::kDropUnsynced});
  ASSERT_TRUE(world.open().has_value());
  EXPECT_TRUE(write(16 * kMiB)) << world.messages;
  expect_no_damage(disk);
  expect_records(world);
}

TEST_P(SmallVolume, ABatchMayBeLargerThanAFile) {
  open(128 * kMiB);
  create(2);
  for (const std::int64_t bytes : {kValueBytes, 9 * kMiB, 3 * kMiB, 9 * kMiB, kValueBytes})
    EXPECT_TRUE(append(bytes) || append(bytes)) << "the first attempt asks for the blocks";
  world.commit_log_options.from_log_only = true;
  disk.restart({CutVariant::kDropUnsynced});
  ASSERT_TRUE(world.open().has_value());
  expect_records(world);
}

TEST_P(SmallVolume, ADirectoryWithOneHugeFileRecoversByItself) {
  fill_like_an_earlier_release(40 * kMiB, 2);
  limit_to(22 * kMiB);
  ASSERT_TRUE(resumes()) << world.messages;
  for (std::int64_t bytes = 0; bytes < 32 * kMiB; bytes += kMiB)
    ASSERT_TRUE(write(kMiB) || resumes()) << world.messages;
  EXPECT_EQ(world.counters().errors, 0) << world.messages;
  expect_no_damage(disk);
  expect_records(world);
}

TEST_P(SmallVolume, APowerLossWhileHolesArePunchedLosesNothing) {
  fill_like_an_earlier_release(8 * kMiB, 2);
  delete_oldest(2 * kMiB);
  std::vector<std::unique_ptr<MemoryFileSystem>> images;
  disk.observe([&](const MemoryCall& call) {
    const bool is_of_records = call.path.ends_with(".log") || call.path == log_file_path(LogPosition{0});
    if (!call.changes_disk || !is_of_records) return;
    for (const CutVariant variant : {CutVariant::kTornPage, CutVariant::kRandomPages})
      images.push_back(disk.after_cut({variant, images.size()}));
  });
  const std::uint64_t before_bytes = disk.space().value().available_bytes;
  world.clean(1000, 3);
  disk.observe({});
  EXPECT_GT(disk.space().value().available_bytes, before_bytes);
  ASSERT_GE(images.size(), 8U);
  for (const auto& image : images) {
    image->set_capacity(kGiB);
    expect_no_damage(*image);
    CleanedStore survivor(*image, GetParam());
    use_default_sizes(survivor);
    survivor.commit_log_options.from_log_only = true;
    ASSERT_TRUE(survivor.open().has_value());
    expect_records(survivor);
    for (int topic = 0; topic < topics; ++topic) EXPECT_EQ(survivor.view(topic).start, world.view(topic).start);
  }
}

TEST_P(SmallVolume, DeletingWhatIsAskedForOnceLetsWritesResume) {
  open(96 * kMiB);
  create(5);
  for (const bool punches : {false, true}) {
    volume.punches = punches;
    ASSERT_TRUE(world.open().has_value());
    for (fill(); resumes();) fill();
    const std::int64_t asked_bytes = world.cleaner->status()->shortfall_bytes;
    EXPECT_LT(asked_bytes, 24 * kMiB);
    delete_oldest(asked_bytes);
    EXPECT_TRUE(resumes()) << world.messages;
  }
  expect_records(world);
}

TEST_P(SmallVolume, ADirectoryWithOneHugeFileAsksForLittle) {
  fill_like_an_earlier_release(48 * kMiB, 3);
  for (fill(); resumes();) fill();
  const std::int64_t asked_bytes = world.cleaner->status()->shortfall_bytes;
  EXPECT_LT(asked_bytes, 12 * kMiB);
  delete_oldest(asked_bytes);
  EXPECT_TRUE(resumes()) << world.messages;
}

TEST(Punching, FreesEvenTheLastDeletedBatchOfASegment) {
  MemoryFileSystem disk({.capacity_bytes = 5 * kMiB});
  CleanedStore world(disk, Layout::kPartition);
  world.segment_bytes = kGiB / 2;
  ASSERT_TRUE(world.open().has_value());
  world.create(0, CleaningPolicy{});
  while (world.append(0, {{"k", std::string(kMiB, 'v')}})) continue;
  const std::uint64_t before_bytes = disk.space().value().available_bytes;
  ASSERT_TRUE(world.store->trim(world.id(0), Offset{2}).has_value());
  world.clean(1000);
  EXPECT_GT(disk.space().value().available_bytes, before_bytes + 2 * kMiB - kMiB / 8);
  EXPECT_TRUE(world.consume(0) == world.appended_from(0, 2));
  EXPECT_TRUE(world.store->truncate(world.id(0), Offset{2}).has_value());
  world.settle();
  EXPECT_FALSE(world.store->progress().failed);
}

TEST(BytesToDelete, CountsTheSegmentsThatADeletionMayLeave) {
  Survey survey(3);
  for (SurveyedPartition& partition : survey)
    partition.spans.assign(4, {.bytes = 30 * kMiB, .place = Span::Place::kRelocated});
  Shortage shortage{.volume_bytes = kGiB, .missing_bytes = 18 * kMiB, .estimate_bytes = 18 * kMiB};
  EXPECT_EQ(bytes_to_delete(survey, {}, shortage), (18 + 3 * 30) * kMiB);
  shortage.estimate_bytes = kGiB;
  EXPECT_EQ(bytes_to_delete(survey, {}, shortage), 360 * kMiB) << "there is no more";
}

TEST(SpaceReserve, TakesSpaceWhereFallocateAndZerosDoNot) {
  MemoryFileSystem disk({.capacity_bytes = kGiB});
  QuirkyVolume volume(disk);
  volume.reserves = false;
  ASSERT_TRUE(volume.open("reserve", {.mode = OpenMode::kCreate}).value()->allocate(0, 4 * kMiB).has_value());
  SpaceReserve reserve(volume);
  const auto task = reserve.next_chore(16 * kMiB, VolumeSizes(kGiB), {});
  task->run();
  task->settle();
  EXPECT_EQ(reserve.held_bytes(), 4 * kMiB);
  EXPECT_EQ(disk.space().value().available_bytes, std::uint64_t{kGiB - 4 * kMiB});
}

TEST_P(SmallVolume, DeletionsWorkOnAFullDiskThatReservesNothing) {
  volume.reserves = false;
  open(48 * kMiB);
  create(2);
  fill();
  EXPECT_FALSE(world.store->progress().waits_for_space);
  delete_oldest(24 * kMiB);
  ASSERT_TRUE(resumes()) << world.messages;

  disk.set_capacity(disk.space().value().total_bytes - disk.space().value().available_bytes);  // another program
  fill();
  EXPECT_FALSE(world.store->progress().waits_for_space);
  limit_to(4 * kMiB);
  EXPECT_TRUE(resumes()) << world.messages;
  expect_records(world);
}

TEST_P(SmallVolume, ShrinkingWaitsForInodes) {
  open(kGiB);
  create(1, {.relocate_after_ms = 0, .segment_ms = 1000});
  for (int batch = 0; batch < 4; ++batch) ASSERT_TRUE(append(2000));
  world.clean(1000, 2);
  volume.total_inodes = 1000;
  volume.available_inodes = 50;
  ASSERT_TRUE(world.store->trim(world.id(0), Offset{2}).has_value());
  world.clean(1000, 4);
  EXPECT_EQ(world.counters().shrinking_written_bytes, 0);
  EXPECT_GT(world.cleaner->status()->overdue_segment_bytes, 0);
  volume.available_inodes = 500;
  world.clean(1000, 2);
  EXPECT_GT(world.counters().shrinking_written_bytes, 0);
  expect_records(world);
}

/// Cases for the shared log alone.
using SmallLogVolume = SmallVolume;
INSTANTIATE_TEST_SUITE_P(Layouts, SmallLogVolume, testing::Values(Layout::kCommitLog), layout_test_name);

TEST_P(SmallLogVolume, OptionalRelocationWaitsForInodes) {
  volume.total_inodes = 1000;
  volume.available_inodes = 120;
  open(kGiB);
  create(8, {.relocates_scattered = true});
  world.policies.begin()->second.relocate_after_ms = 0;
  for (int batch = 0; batch < 1500; ++batch) ASSERT_TRUE(append(2000));
  world.clean(1000, 2);
  EXPECT_EQ(world.counters().relocated_bytes, 0);
  EXPECT_NE(world.messages.find("only 120 of 1000 inodes are free"), std::string::npos) << world.messages;
  volume.available_inodes = 500;
  world.clean(1000, 2);
  EXPECT_GT(world.counters().relocated_bytes, 2 * kMiB);
}

TEST_P(SmallLogVolume, AHugeFileWhoseDeletedRecordsLeaveNoWholeBlockIsEmptiedInParts) {
  fill_like_an_earlier_release(40 * kMiB, 2, 3000);
  ASSERT_TRUE(world.store->remove(world.id(--topics)).has_value());
  ASSERT_TRUE(resumes()) << world.messages;
  world.clean(1000, 10);
  EXPECT_TRUE(write(8 * kMiB)) << world.messages;
  EXPECT_EQ(world.counters().errors, 0) << world.messages;
  expect_no_damage(disk);
  world.commit_log_options.from_log_only = true;
  disk.restart({CutVariant::kDropUnsynced});
  ASSERT_TRUE(world.open().has_value());
  expect_records(world);
}

TEST_P(SmallLogVolume, AFileWhoseLiveRecordsExceedTheReserveIsEmptiedInParts) {
  open(128 * kMiB);
  create(3);
  for (int batch = 0; batch < 3000; ++batch) ASSERT_TRUE(append(3000));
  disk.set_capacity(disk.space().value().total_bytes - disk.space().value().available_bytes);
  while (append(3000)) continue;
  ASSERT_EQ(world.store->layout().reserve_bytes(), 2 * kMiB) << "half of a file";
  ASSERT_TRUE(world.store->remove(world.id(--topics)).has_value());
  EXPECT_TRUE(resumes()) << world.messages;
  EXPECT_EQ(world.counters().errors, 0) << world.messages;
  expect_records(world);
}

TEST_P(SmallLogVolume, FilesOfManyPartitionsAreFreedAfterAnotherProgramHasTakenTheReserve) {
  open(200 * kMiB);
  create(400);
  while (append(5000)) continue;
  ASSERT_TRUE(world.store->layout().release_reserve().has_value());
  disk.set_capacity(disk.space().value().total_bytes - disk.space().value().available_bytes);
  while (topics > 320) ASSERT_TRUE(world.store->remove(world.id(--topics)).has_value());
  world.clean(1000, 30);
  EXPECT_TRUE(resumes()) << world.messages;
  EXPECT_EQ(world.counters().errors, 0) << world.messages;
  expect_records(world);
}

TEST_P(SmallLogVolume, CheckpointsTakeLittleOfTheVolume) {
  open(64 * kMiB);
  create(2);
  for (int batch = 0; batch < 20'000; ++batch) ASSERT_TRUE(append(1));
  ASSERT_TRUE(world.close().has_value());
  const std::vector<DirectoryEntry> slots = disk.list("checkpoint").value();
  ASSERT_FALSE(slots.empty());
  for (const DirectoryEntry& slot : slots)
    EXPECT_LT(disk.open("checkpoint/" + slot.name, {}).value()->size().value(), std::uint64_t{kMiB / 4});
}

TEST_P(SmallLogVolume, EntryHeadersAreGivenUpBeforeTheDiskIsFull) {
  open(64 * kMiB);
  create(2);
  for (int batch = 0; batch < 12'000; ++batch) ASSERT_TRUE(append(600));
  world.clean(1000, 2);
  EXPECT_EQ(world.counters().relocated_bytes, 0);
  const std::uint64_t available_bytes = disk.space().value().available_bytes;
  ASSERT_TRUE(
      disk.open("other", {.mode = OpenMode::kCreate}).value()->allocate(0, available_bytes - 5 * kMiB).has_value());
  world.clean(1000, 10);
  EXPECT_GT(world.counters().relocated_bytes, 3 * kMiB);
  EXPECT_TRUE(is_missing(disk.open(log_file_path(LogPosition{0}), {}).error()));
  expect_records(world);
}

}  // namespace small_volume_test
}  // namespace
}  // namespace braid::storage

// What the cleaner promises a topic beside thousands of quiet partitions.
#include <gtest/gtest.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "storage/cleaner/limits.h"
#include "storage/commitlog/maintenance/space_reserve.h"
#include "storage/inspect/verify_shard.h"
#include "storage/testing/cleaned_store.h"
#include "storage/testing/inspect_lines.h"
#include "storage/testing/quirky_volume.h"

namespace braid::storage::neighbours_test {
namespace {

constexpr std::int64_t kKiB = 1 << 10;
constexpr std::int64_t kMiB = 1 << 20;
constexpr std::int64_t kSecondMs = 1000;
constexpr std::int64_t kHourMs = 3600 * kSecondMs;
constexpr int kQuiet = 1;  // the topic with many partitions
constexpr int kBusy = 2;

class Neighbours : public testing::Test {
 protected:
  void open(std::int64_t file_bytes, int quiet_count, const CleaningPolicy& quiet_policy = {}) {
    world.commit_log_options = {.new_store = small_store_options().new_store, .bounds = {}};
    world.commit_log_options.new_store.file_bytes = file_bytes;
    world.commit_log_options.reserve_bytes_min = kSpaceReserveBytesMin;
    world.commit_log_options.tail_bytes = kMiB;
    world.cleaner_settings.retention_interval_ms = world.cleaner_settings.backoff_ms = kSecondMs;
    ASSERT_TRUE(world.open().has_value());
    world.clean();  // saves that no topic needs a grace period
    world.policies[CleanedStore::topic_id(kQuiet)] = quiet_policy;
    for (std::int32_t queue = 0; queue < quiet_count; ++queue) {
      ASSERT_TRUE(world.store->create({CleanedStore::topic_id(kQuiet), "t1", QueueId{queue}, Offset{0}}).has_value());
      if (queue % 500 == 0) world.settle();
    }
    quiet_ends.resize(static_cast<std::size_t>(quiet_count));
  }
  PartitionId quiet_id(std::size_t queue) const {
    return world.store->find(CleanedStore::topic_id(kQuiet), QueueId{static_cast<std::int32_t>(queue)}).value();
  }
  Bytes batch_of(std::int64_t value_bytes) {
    const std::string value(static_cast<std::size_t>(value_bytes), 'v');
    const std::vector<protocol::NewRecord> records{
        {.timestamp = world.wall_ms, .key = protocol::as_bytes("k"), .value = protocol::as_bytes(value)}};
    return protocol::build_batch({}, records, compressor_, INT32_MAX).value();
  }
  /// Returns false if the disk is full.
  bool append(PartitionId id, const Bytes& batch) {
    auto room = world.store->reserve(world.store->entry_bytes(batch.size()), Purpose::kProduce);
    if (room.has_error()) {
      world.settle();
      room = world.store->reserve(world.store->entry_bytes(batch.size()), Purpose::kProduce);
    }
    if (room.has_error()) return false;
    world.store->append(id, {.bytes = batch, .epoch = {}, .tag_hashes = {}, .now = world.wall_now()}, *room);
    return true;
  }
  /// Gives one record each to the next quiet partitions in turn.
  bool write_quiet(std::size_t count, std::int64_t value_bytes = 20) {
    const Bytes batch = batch_of(value_bytes);
    for (; count > 0; --count, next_quiet_ = (next_quiet_ + 1) % quiet_ends.size()) {
      if (!append(quiet_id(next_quiet_), batch)) return false;
      ++quiet_ends[next_quiet_];
    }
    return true;
  }
  void write_to_all() {
    ASSERT_TRUE(write_quiet(quiet_ends.size()));
    world.settle();
  }
  /// Writes batches of the busy topic with quiet records between them, up to `bytes` or a full disk. Returns the bytes
  /// of the blocks that hold nothing but the busy topic's records.
  std::int64_t interleave(std::int64_t bytes, std::int64_t busy_bytes, std::size_t quiet_count) {
    const Bytes batch = batch_of(busy_bytes);
    std::int64_t block_bytes = 0;
    for (; bytes > 0 && write_quiet(quiet_count) && append(world.id(kBusy), batch); bytes -= busy_bytes)
      block_bytes += busy_bytes - kBlockBytes;
    world.settle();
    return block_bytes;
  }
  void delete_busy_topic() {
    ASSERT_TRUE(world.store->remove(world.id(kBusy)).has_value());
    world.settle();
  }

  std::int64_t log_bytes() {
    std::int64_t bytes = 0;
    for (const auto& [position, use] : world.cleaner->status()->space->files) bytes += use.file.disk_bytes();
    return bytes;
  }
  std::int64_t free_bytes() { return static_cast<std::int64_t>(disk.space().value().available_bytes); }
  std::size_t file_count() const { return world.cleaner->status()->space->files.size(); }
  std::int64_t syncs() const {
    return static_cast<std::int64_t>(disk.calls(Operation::kSync) + disk.calls(Operation::kSyncDirectory));
  }
  /// Each fsync or read then takes this long.
  void slow_down(Operation operation, std::int64_t duration_ms) {
    disk.observe([=, this](const MemoryCall& call) {
      const bool is_sync = operation == Operation::kSync && call.operation == Operation::kSyncDirectory;
      if (call.operation == operation || is_sync) world.advance(duration_ms);
    });
  }

  /// Also after a power loss, and without the checkpoints.
  void expect_quiet_records() {
    EXPECT_EQ(world.counters().errors, 0) << world.messages;
    disk.observe({});
    disk.set_capacity(std::uint64_t{1} << 40);
    disk.restart({CutVariant::kDropUnsynced});
    InspectLines lines;
    verify_shard(disk, "", InspectFormat::kText, lines);
    EXPECT_EQ(lines.findings, std::vector<std::string>{});
    world.commit_log_options.from_log_only = true;
    ASSERT_TRUE(world.open().has_value());
    for (std::size_t queue = 0; queue < quiet_ends.size(); ++queue) {
      const PartitionView view = world.store->view(quiet_id(queue));
      ASSERT_EQ(view.end.value, quiet_ends[queue]) << queue;
      if (queue % 16 != 0) continue;
      for (Offset next = view.start; next < view.end;) {
        const auto read = world.store->read(world.store->plan_read(quiet_id(queue), {next, view.end, 1 << 20}).value());
        ASSERT_TRUE(read.has_value() && !read->batches.empty()) << queue << " at " << next.value;
        next = Offset{protocol::RecordBatch(read->batches.back()).next_offset()};
      }
    }
  }

  MemoryFileSystem disk;
  QuirkyVolume volume{disk};
  CleanedStore world{volume, Layout::kCommitLog};
  std::vector<std::int64_t> quiet_ends;

 private:
  protocol::Compressor compressor_;
  std::size_t next_quiet_ = 0;
};

struct Mixture {
  const char* name;
  std::int64_t busy_bytes;
  std::size_t quiet_count;  // between two batches of the busy topic
};
class FullDiskBesideNeighbours : public Neighbours, public testing::WithParamInterface<Mixture> {};
INSTANTIATE_TEST_SUITE_P(Mixtures, FullDiskBesideNeighbours,
                         testing::Values(Mixture{"long_runs", 512 * kKiB, 600}, Mixture{"short_runs", 24 * kKiB, 30}),
                         [](const auto& test) { return test.param.name; });

TEST_P(FullDiskBesideNeighbours, GetsTheBlocksOfADeletedTopicBackWithoutMovingThem) {
  disk.set_capacity(160 * kMiB);
  open(7 * kMiB, 9000);
  world.create(kBusy, CleaningPolicy{});
  const std::int64_t dead_bytes = interleave(INT64_MAX, GetParam().busy_bytes, GetParam().quiet_count);
  world.clean(kSecondMs);
  const std::int64_t before_bytes = log_bytes();
  delete_busy_topic();
  world.clean(kSecondMs, 12);
  EXPECT_GT(before_bytes - log_bytes(), dead_bytes * 9 / 10);
  EXPECT_GT(free_bytes(), dead_bytes * 3 / 4);
  EXPECT_EQ(world.counters().relocated_bytes, 0);
  write_to_all();
  expect_quiet_records();
}

TEST_F(Neighbours, KeepTheirFilesSparseOnAnAmpleDiskAndAcrossARestart) {
  open(4 * kMiB, 2000);
  world.create(kBusy, CleaningPolicy{});
  interleave(30 * kMiB, 500 * kKiB, 250);
  delete_busy_topic();
  world.clean(kSecondMs, 4);
  EXPECT_LT(log_bytes(), 9 * kMiB);
  const std::size_t files = file_count();
  EXPECT_EQ(world.counters().punched_files, static_cast<std::int64_t>(files) - 1) << "each sealed file is read once";
  EXPECT_LT(world.cleaner->status()->space->files.begin()->second.dead_bytes(), kMiB / 2);
  ASSERT_TRUE(world.open().has_value());
  world.clean(kHourMs, 3);
  EXPECT_EQ(file_count(), files);
  EXPECT_LT(world.footprint().bytes, 9 * kMiB);
  EXPECT_EQ(world.counters().relocated_bytes, 0);
  expect_quiet_records();
}

TEST_F(Neighbours, DoNotKeepADeletedTopicInTheActiveFile) {
  open(64 * kMiB, 2000);
  world.create(kBusy, CleaningPolicy{});
  interleave(20 * kMiB, kMiB, 200);
  delete_busy_topic();
  world.clean(kSecondMs, 4);
  EXPECT_LT(log_bytes(), 4 * kMiB);
  EXPECT_EQ(world.counters().relocated_bytes, 0);
}

TEST_F(Neighbours, AreMovedIfTheyAreFewerThanTheRunsBetweenThemAreWorth) {
  open(4 * kMiB, 10);
  world.create(kBusy, CleaningPolicy{});
  interleave(20 * kMiB, 16 * kKiB, 1);
  delete_busy_topic();
  world.clean(kSecondMs, 4);
  EXPECT_EQ(world.counters().punched_files, 0);
  EXPECT_LE(file_count(), 2U);
}

TEST_F(Neighbours, LeaveTheOldestSparseFilesTogetherOnceThereAreTooMany) {
  open(kMiB, 400);
  world.create(kBusy, CleaningPolicy{.retention = {.bytes = 1}});
  std::size_t files_max = 0;
  int moves = 0;
  for (std::size_t file = 0; file < 2 * kSparseFilesMax; ++file) {
    interleave(900 * kKiB, 450 * kKiB, 200);
    world.store->layout().roll();
    const std::int64_t before_bytes = world.counters().relocated_bytes;
    world.clean(kSecondMs, 2);
    moves += world.counters().relocated_bytes > before_bytes ? 1 : 0;
    files_max = std::max(files_max, file_count());
  }
  EXPECT_GT(files_max, kSparseFilesMax / 2);
  EXPECT_LE(files_max, kSparseFilesMax + 5);
  EXPECT_LE(moves, 3);
  expect_quiet_records();
}

class UselessHoles : public Neighbours, public testing::WithParamInterface<std::string> {};
INSTANTIATE_TEST_SUITE_P(Causes, UselessHoles, testing::Values("missing", "inexact", "alternating"),
                         [](const auto& test) { return test.param; });

TEST_P(UselessHoles, LeaveTheBoundOnSpaceToMovesThatServeManyFilesAtOnce) {
  volume.punches = GetParam() != "missing";
  volume.has_inexact_blocks = GetParam() == "inexact";
  open(2 * kMiB, 1000);
  world.create(kBusy, CleaningPolicy{});
  const bool alternates = GetParam() == "alternating";
  interleave(24 * kMiB, alternates ? 3 * kKiB : 200 * kKiB, alternates ? 1 : 100);
  delete_busy_topic();
  world.clean(kSecondMs, 6);
  EXPECT_LT(log_bytes(), 6 * kMiB);
  EXPECT_LE(world.store->view(*world.store->catalog().partition()).end.value, 2 * 1000) << "entries, one for each move";
  if (!alternates) {
    EXPECT_EQ(world.counters().punched_files, 0);
  }
  expect_quiet_records();
}

TEST_F(Neighbours, MoveInPartsWhereThereAreNoHolesAndLittleSpace) {
  volume.punches = false;
  disk.set_capacity(64 * kMiB);
  open(2 * kMiB, 300);
  world.create(kBusy, CleaningPolicy{});
  const Bytes busy = batch_of(900);
  while (write_quiet(1, 900) && append(world.id(kBusy), busy) && free_bytes() > 6 * kMiB) continue;
  delete_busy_topic();
  world.clean(kSecondMs, 30);
  EXPECT_GT(free_bytes(), 18 * kMiB);
  expect_quiet_records();
}

TEST_F(Neighbours, AreMovedOnceAndInTimeForAnErasureThatHolesDoNotReplace) {
  constexpr std::int64_t kPartitions = 3000;
  constexpr std::int64_t kSegmentMs = 120 * kSecondMs;
  open(4 * kMiB, kPartitions);
  world.create(kBusy, CleaningPolicy{.segment_ms = kSegmentMs});
  interleave(9 * kMiB, kMiB, 1000);
  world.clean(kSecondMs);
  const LogPosition last_file = world.cleaner->status()->space->files.rbegin()->first;
  ASSERT_TRUE(world.store->trim(world.id(kBusy), world.view(kBusy).end).has_value());
  const std::int64_t deadline_ms = world.wall_ms + kSegmentMs;
  world.clean(kSecondMs, 5);
  ASSERT_GT(world.counters().punched_files, 0);
  EXPECT_EQ(world.counters().relocated_bytes, 0) << "it is too early";

  slow_down(Operation::kSync, 3);
  const std::int64_t before = syncs();
  while (world.cleaner->status()->space->files.begin()->first <= last_file && world.wall_ms < deadline_ms + kSegmentMs)
    world.clean(kSecondMs);
  EXPECT_LE(world.wall_ms, deadline_ms);
  EXPECT_LE(syncs() - before, 2 * kPartitions + kPartitions / 10);
  expect_quiet_records();
}

TEST_F(Neighbours, LeaveASparseFileInTimeAfterAReplayHasForgottenWhoseSecondCopiesItHeld) {
  constexpr int kPersonal = 3;
  open(4 * kMiB, 2000);
  world.create(kBusy, CleaningPolicy{});
  world.create(kPersonal, CleaningPolicy{.relocate_after_ms = 0, .segment_ms = 60 * kSecondMs});
  ASSERT_TRUE(write_quiet(2000) && world.append(kPersonal, {{"k", "secret"}}));
  interleave(10 * kMiB, 500 * kKiB, 0);
  interleave(1, 100, 1);
  ASSERT_TRUE(world.append(kPersonal, {{"k", "later"}}));
  delete_busy_topic();
  world.clean(kSecondMs, 3);
  const auto has_first_file = [&] { return disk.open(log_file_path(LogPosition{0}), {}).has_value(); };
  ASSERT_TRUE(has_first_file() && world.counters().punched_files > 0);
  world.commit_log_options.from_log_only = true;
  ASSERT_TRUE(world.open().has_value() && world.close().has_value());  // as `braid inspect rebuild` does
  world.commit_log_options.from_log_only = false;
  ASSERT_TRUE(world.open().has_value());
  ASSERT_TRUE(world.store->trim(world.id(kPersonal), Offset{1}).has_value());
  world.clean(kSecondMs, 60);
  EXPECT_FALSE(has_first_file());
  expect_quiet_records();
}

TEST_F(Neighbours, AreCommittedOnceEachOnASmallDiskAndWithLittleMemory) {
  constexpr std::int64_t kPartitions = 1500;
  disk.set_capacity(128 * kMiB);
  world.cleaner_settings.range_bytes_max = kMiB;
  open(6 * kMiB, kPartitions);
  world.create(kBusy, CleaningPolicy{.segment_ms = kSecondMs});
  interleave(1, 100, 16 * kPartitions);
  delete_busy_topic();
  const std::int64_t before = syncs();
  world.clean(kSecondMs, 5);
  EXPECT_EQ(world.store->table().entry(quiet_id(kPartitions - 1)).boundary.value, 16);
  EXPECT_LE(syncs() - before, 2 * kPartitions + 200);
}

TEST_F(Neighbours, AreNotMovedIntoTheLastInodes) {
  volume.total_inodes = 10'000;
  volume.available_inodes = 4000;
  open(4 * kMiB, 1000);
  world.create(kBusy, CleaningPolicy{.segment_ms = kSecondMs});
  interleave(1, 100, 1000);
  delete_busy_topic();
  world.clean(kSecondMs, 10);
  EXPECT_EQ(world.counters().relocated_bytes, 0);
  EXPECT_GT(world.cleaner->status()->overdue_log_bytes, 0);
  volume.available_inodes = 5000;  // enough for the move, although not for a ConsumeQueue of each
  world.clean(kSecondMs, 5);
  EXPECT_EQ(world.cleaner->status()->overdue_log_bytes, 0);
}

TEST_F(Neighbours, DoNotDelayTheRetentionOfAQuietTopicAndCostItNoReads) {
  open(64 * kMiB, 9000, {.retention = {.ms = 7 * 24 * kHourMs}});
  world.create(kBusy, CleaningPolicy{.retention = {.ms = 4 * kSecondMs}});
  write_to_all();
  write_to_all();
  const std::uint64_t reads = disk.calls(Operation::kRead);
  for (int second = 0; second < 8; ++second) {
    ASSERT_TRUE(world.append(kBusy, {{"k", "v"}}));
    world.clean(kSecondMs);
  }
  EXPECT_EQ(world.view(kBusy).start.value, 4);
  EXPECT_LT(disk.calls(Operation::kRead) - reads, 100U);
}

TEST_F(Neighbours, WhoseRetentionTheDiskCannotPayAreLateAndDoNotHoldUpAShorterOne) {
  open(64 * kMiB, 2000, {.retention = {.ms = 16 * kHourMs}});
  world.create(kBusy, CleaningPolicy{.retention = {.ms = 4 * kSecondMs}});
  write_to_all();
  world.clean(10 * kHourMs);
  write_to_all();
  ASSERT_TRUE(world.open().has_value());  // which empties the tail
  world.clean();
  world.advance(7 * kHourMs - 4 * kSecondMs);
  for (int second = 0; second < 5; ++second) {
    ASSERT_TRUE(world.append(kBusy, {{"k", "v"}}));
    world.advance(kSecondMs);
  }
  slow_down(Operation::kRead, 4);
  std::int64_t late_partitions = 0;
  bool is_short_one_first = true;
  world.between_jobs = [&] {
    late_partitions = std::max(late_partitions, world.cleaner->status()->late_retentions);
    if (late_partitions > 0) is_short_one_first = is_short_one_first && world.view(kBusy).start.value > 0;
  };
  world.clean();
  EXPECT_GT(late_partitions, 1000);
  EXPECT_TRUE(is_short_one_first);
  EXPECT_EQ(world.cleaner->status()->late_retentions, 0);
  for (std::size_t queue = 0; queue < quiet_ends.size(); ++queue)
    ASSERT_EQ(world.store->view(quiet_id(queue)).start.value, 1) << queue;
}

TEST_F(Neighbours, StayInTheLogWhileScatteredPartitionsThatPayAreRelocated) {
  constexpr CleaningPolicy kAuto{.relocates_scattered = true};
  open(4 * kMiB, 9000, kAuto);
  write_to_all();
  world.clean(kSecondMs);
  EXPECT_TRUE(world.cleaner->status()->is_scatter_suspended);
  EXPECT_NE(world.notices.find("too small to pay for a copy"), std::string::npos) << world.notices;
  EXPECT_EQ(world.cleaner->status()->backlog_bytes, 0) << "the alert would not go away";

  for (int topic = kBusy; topic < kBusy + 12; ++topic) world.create(topic, kAuto);
  const Bytes batch = batch_of(kKiB);
  for (int round = 0; round < 14; ++round) {
    for (int i = 0; i < 960; ++i) ASSERT_TRUE(append(world.id(kBusy + i % 12), batch));
    world.settle();
    world.clean(kSecondMs);
  }
  EXPECT_FALSE(world.cleaner->status()->is_scatter_suspended);
  for (int topic = kBusy; topic < kBusy + 12; ++topic)
    EXPECT_EQ(world.store->table().entry(world.id(topic)).boundary, world.view(topic).end);
  EXPECT_EQ(world.store->table().entry(quiet_id(0)).boundary.value, 0);
  EXPECT_LT(log_bytes(), 8 * kMiB) << "holes have replaced the second copies in the first file";
  EXPECT_GT(world.counters().punched_files, 0);
  expect_quiet_records();
}

TEST_F(Neighbours, AreCompactedWithTwoFsyncsEach) {
  constexpr std::int64_t kPartitions = 3000;
  open(64 * kMiB, kPartitions, {.compacts = true, .compaction_lag_ms_max = 1});
  for (std::int64_t pass = 1; pass <= 2; ++pass) {
    write_to_all();
    write_to_all();
    const std::int64_t before = syncs();
    world.clean(kSecondMs);
    EXPECT_EQ(world.counters().compactions, pass * kPartitions);
    EXPECT_LE(syncs() - before, 2 * kPartitions + 30);
  }
  EXPECT_EQ(world.consume(kQuiet).size(), 1U);
  expect_quiet_records();
}

TEST_F(Neighbours, AreShrunkWithTwoFsyncsEach) {
  constexpr std::int64_t kPartitions = 500;
  open(64 * kMiB, kPartitions, {.relocate_after_ms = 0, .segment_ms = 10 * kSecondMs});
  write_to_all();
  write_to_all();
  world.clean(kSecondMs);
  for (std::size_t queue = 0; queue < quiet_ends.size(); ++queue)
    ASSERT_TRUE(world.store->trim(quiet_id(queue), Offset{1}).has_value());
  const std::int64_t before = syncs();
  world.clean(kSecondMs, 12);
  EXPECT_EQ(world.counters().shrinking_written_bytes, kPartitions * std::ssize(batch_of(20)));
  EXPECT_LE(syncs() - before, 2 * kPartitions + 100);
  expect_quiet_records();
}

TEST_F(Neighbours, WhoseDeletionsAreStillBeingMeasuredDoNotDelayAnErasure) {
  open(64 * kMiB, 3000, {.relocate_after_ms = 0});
  world.create(kBusy, CleaningPolicy{.relocate_after_ms = 0, .segment_ms = 10 * kSecondMs});
  for (int round = 0; round < 2; ++round) {
    write_to_all();
    ASSERT_TRUE(append(world.id(kBusy), batch_of(1)));
  }
  world.settle();
  world.clean(kSecondMs);
  for (std::size_t queue = 0; queue < quiet_ends.size(); ++queue)
    ASSERT_TRUE(world.store->trim(quiet_id(queue), Offset{1}).has_value());
  ASSERT_TRUE(world.store->trim(world.id(kBusy), Offset{1}).has_value());
  world.clean(kSecondMs, 12);
  EXPECT_EQ(world.counters().shrinking_written_bytes, std::ssize(batch_of(1)));
  EXPECT_EQ(world.view(kBusy).size_bytes, std::ssize(batch_of(1)));
}

TEST_F(Neighbours, ThatWereNeverWrittenShareAnEntryOfTheSurvey) {
  open(4 * kMiB, 100);
  world.create(kBusy, CleaningPolicy{});
  ASSERT_TRUE(world.append(kBusy, {{"k", "v"}}));
  StoreAccess access(*world.store, world, world);
  const Survey survey = access.survey({}, {}).value();
  std::map<std::string, std::int64_t> counts;
  for (const SurveyedPartition& partition : survey) counts[partition.topic_name] += partition.represented;
  EXPECT_EQ(survey.size(), 2U);
  EXPECT_EQ(counts, (std::map<std::string, std::int64_t>{{"t1", 100}, {"t2", 1}}));
}

}  // namespace
}  // namespace braid::storage::neighbours_test

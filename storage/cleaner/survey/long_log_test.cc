// A log in which every partition has a batch in every file. With BRAID_FULL, LongLogCost has 4,000 partitions in each
// of 2,100 small files on the real disk, which stands for 2 TB of large batches.
#include <gtest/gtest.h>
#include <sys/resource.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <iostream>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storage/commitlog/commit_log_store.h"
#include "storage/commitlog/write/thread_clock.h"
#include "storage/env/passing_file_system.h"
#include "storage/env/posix_file_system.h"
#include "storage/testing/cleaned_store.h"
#include "storage/testing/env/temporary_directory.h"
#include "storage/testing/random_seed.h"
#include "storage/testing/test_batch.h"

namespace braid::storage::long_log_test {
namespace {

constexpr std::int64_t kMinuteMs = 60'000;
constexpr std::int64_t kYearMs = kMinuteMs * 60 * 24 * 365;

/// Counts the bytes that are read from the slice maps and their digests.
class CountedSliceReads final : public PassingFileSystem {
 public:
  using PassingFileSystem::PassingFileSystem;

  Result<std::unique_ptr<File>> open(std::string_view path, OpenOptions options) override {
    TRY(std::unique_ptr<File> file, PassingFileSystem::open(path, options));
    if (options.mode == OpenMode::kRead && path.starts_with("checkpoint/") && path.find('-') != std::string_view::npos)
      bytes += static_cast<std::int64_t>(file->size().value());
    return file;
  }

  std::int64_t bytes = 0;
};

/// One partition for each topic. A file takes a minute to fill, and batch N of a partition is in about file N.
class LongLog {
 public:
  LongLog(FileSystem& disk, int partition_count, std::int64_t file_count)
      : world(disk, Layout::kCommitLog), partitions(partition_count), files(file_count) {
    if (partitions > 100) {
      world.commit_log_options = CommitLogOptions();
      world.commit_log_options.new_store = small_store_options().new_store;
      world.commit_log_options.tail_bytes = 8 << 20;
      world.commit_log_options.new_store.file_bytes = 1 << 20;
      world.commit_log_options.prepared_piece_bytes = 1 << 20;
      world.commit_log_options.prepared_bytes_min = world.commit_log_options.prepared_bytes_max = 4 << 20;
      world.commit_log_options.queue_memory_bytes = 16 << 10;
    } else {
      world.commit_log_options.queue_memory_bytes = kQueueMemoryBytes;
      world.cleaner_settings.surveyed_spans_max = 4 * partitions;
    }
    EXPECT_TRUE(world.open().has_value());
    for (int topic = 0; topic < partitions; ++topic) world.create(topic, CleaningPolicy{.retention = {.ms = kYearMs}});
    const std::int64_t entry_bytes = (world.store->file_bytes() - kSuperblockBytes) / partitions / 8 * 8;
    batch_bytes = entry_bytes - kEntryHeaderBytes;
    for (std::int64_t file = 0; file < files; ++file) append_to_all();
  }

  void append_to_all() {
    const Bytes bytes = make_batch({.count = 1,
                                    .body_bytes = static_cast<std::size_t>(batch_bytes) - protocol::kBatchHeaderBytes,
                                    .timestamp_max = world.wall_ms});
    for (int topic = 0; topic < partitions; ++topic) {
      auto room = world.store->reserve(world.store->entry_bytes(bytes.size()), Purpose::kProduce);
      if (room.has_error()) {
        world.settle();
        room = world.store->reserve(world.store->entry_bytes(bytes.size()), Purpose::kProduce);
      }
      world.store->append(world.id(topic), {.bytes = bytes, .epoch = {}, .tag_hashes = {}, .now = world.wall_now()},
                          room.value());
    }
    world.settle();
    world.advance(kMinuteMs);
  }

  /// Returns the spans that the round has surveyed for each partition.
  std::int64_t run_round() {
    const std::int64_t before = world.counters().surveyed_spans;
    world.clean();
    return (world.counters().surveyed_spans - before) / partitions;
  }
  const SpaceReport& space() const { return *world.cleaner->status()->space; }

  void expect_log_start(int topic, std::int64_t start) {
    const PartitionView view = world.view(topic);
    EXPECT_EQ(view.start.value, start) << "t" << topic;
    EXPECT_EQ(view.size_bytes, (view.end.value - start) * batch_bytes) << "t" << topic;
    EXPECT_TRUE(world.fetch(topic, Offset{start}).has_value()) << "t" << topic;
  }

  CleanedStore world;
  const int partitions;
  const std::int64_t files;
  std::int64_t batch_bytes = 0;
};

std::int64_t cpu_ms_since(const ThreadTimes& before) {
  return std::chrono::duration_cast<std::chrono::milliseconds>(read_thread_times().cpu - before.cpu).count();
}

TEST(LongLogCost, OfAStartAndARoundIsFarBelowPartitionsTimesFiles) {
  const bool is_full = test_scale(0, 1) == 1;
  const TemporaryDirectory directory;
  const std::unique_ptr<FileSystem> disk =
      is_full ? open_posix_file_system(directory.path()).value() : std::make_unique<MemoryFileSystem>();
  CountedSliceReads counted(*disk);
  LongLog log(counted, is_full ? 4000 : 16, is_full ? 2100 : 260);
  log.world.clean();

  counted.bytes = 0;
  ASSERT_TRUE(log.world.open().has_value());
  const std::int64_t start_bytes = counted.bytes;
  EXPECT_LE(start_bytes, 8 * log.partitions * log.files) << "a slice map has 56 bytes for each partition";

  log.run_round();
  constexpr int kRounds = 4;
  const ThreadTimes before = read_thread_times();
  for (int round = 0; round < kRounds; ++round) EXPECT_LE(log.run_round(), 20);
  const std::int64_t round_ms = cpu_ms_since(before) / kRounds;
  log.append_to_all();
  EXPECT_LE(log.run_round(), 20);
  EXPECT_EQ(log.world.counters().relocated_bytes, 0);

  rusage usage{};
  ASSERT_EQ(::getrusage(RUSAGE_SELF, &usage), 0);
  std::cout << log.partitions << " partitions in each of " << log.space().files.size() << " files: a start reads "
            << (start_bytes >> 10) << " KiB of slices, a round takes " << round_ms
            << " ms of CPU, and the process has used at most " << (usage.ru_maxrss >> 10) << " MiB\n";
}

class LongLogTest : public testing::Test {
 protected:
  MemoryFileSystem disk_;
  LongLog log_{disk_, 8, 200};
  CleanedStore& world_ = log_.world;
};

TEST_F(LongLogTest, OneRetentionCheckCutsExactlyAnywhereInIt) {
  for (int topic = 0; topic < 4; ++topic)
    world_.policies[CleanedStore::topic_id(topic)].retention.ms = (5 + 45 * topic) * kMinuteMs;
  for (int topic = 4; topic < 7; ++topic)
    world_.policies[CleanedStore::topic_id(topic)].retention.bytes = 25 * topic * log_.batch_bytes;
  world_.clean();
  for (int topic = 0; topic < 4; ++topic) log_.expect_log_start(topic, log_.files - 5 - 45 * topic);
  for (int topic = 4; topic < 7; ++topic) log_.expect_log_start(topic, log_.files - 25 * topic);
  log_.expect_log_start(7, 0);
}

TEST_F(LongLogTest, TheSpaceReportAgreesWithThatOfAFullSurvey) {
  for (int topic = 0; topic < 3; ++topic)
    ASSERT_TRUE(world_.store->trim(world_.id(topic), Offset{50 + 60 * topic}).has_value());
  world_.clean(0, 2);
  const SpaceReport merged = log_.space();
  world_.cleaner_settings.surveyed_spans_max = INT64_MAX;
  EXPECT_GT(log_.run_round(), log_.files / 2);
  ASSERT_EQ(merged.files.size(), log_.space().files.size());
  for (const auto& [position, use] : log_.space().files)
    EXPECT_EQ(merged.files.at(position).live_bytes, use.live_bytes);
  for (const auto& [name, use] : log_.space().topics) {
    EXPECT_EQ(merged.topics.at(name).live_bytes, use.live_bytes) << name;
    const auto pinned_bytes = static_cast<double>(use.pinned_bytes);
    EXPECT_NEAR(static_cast<double>(merged.topics.at(name).pinned_bytes), pinned_bytes, pinned_bytes / 20) << name;
  }
}

TEST_F(LongLogTest, SparseFilesAreEmptiedAlthoughFewAreListedAtATime) {
  for (int topic = 0; topic < 6; ++topic) ASSERT_TRUE(world_.store->remove(world_.id(topic)).has_value());
  for (int topic = 6; topic < 8; ++topic) world_.policies[CleanedStore::topic_id(topic)] = {};
  for (int round = 0; round < 40; ++round) EXPECT_LE(log_.run_round(), 20);
  EXPECT_LE(log_.space().files.size(), 3U);
  for (int topic = 6; topic < 8; ++topic) log_.expect_log_start(topic, 0);
}

TEST_F(LongLogTest, DeletedRecordsLeaveItsMiddleByTheirDeadline) {
  world_.policies[CleanedStore::topic_id(0)].segment_ms = kMinuteMs;
  ASSERT_TRUE(world_.store->trim(world_.id(0), Offset{40}).has_value());
  world_.clean(2000, 60);
  EXPECT_GE(log_.space().files.begin()->first.value, 40 * world_.store->file_bytes());
  EXPECT_LE(world_.counters().relocated_bytes, 45 * 8 * log_.batch_bytes) << "later files stay as they are";
  log_.expect_log_start(0, 40);
  log_.expect_log_start(1, 0);
}

}  // namespace
}  // namespace braid::storage::long_log_test

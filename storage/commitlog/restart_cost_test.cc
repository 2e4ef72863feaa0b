// Counts the bytes of the log that a restart after a crash reads.
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <utility>

#include "storage/commitlog/commit_log_store.h"
#include "storage/commitlog/read/log_scan.h"
#include "storage/env/passing_file_system.h"
#include "storage/env/posix_file_system.h"
#include "storage/testing/env/memory_file_system.h"
#include "storage/testing/env/temporary_directory.h"
#include "storage/testing/small_store.h"

namespace braid::storage::restart_cost_test {
namespace {

constexpr std::int64_t kMiB = 1 << 20;

class CountedReads final : public PassingFileSystem {
 public:
  using PassingFileSystem::PassingFileSystem;

  Result<std::unique_ptr<File>> open(std::string_view path, OpenOptions options) override {
    TRY(std::unique_ptr<File> file, PassingFileSystem::open(path, options));
    if (!path.starts_with("commitlog/")) return file;
    return std::make_unique<Counted>(std::move(file), log_bytes);
  }

  std::int64_t log_bytes = 0;

 private:
  class Counted final : public PassingFile {
   public:
    Counted(std::unique_ptr<File> file, std::int64_t& bytes) : PassingFile(std::move(file)), bytes_(bytes) {}

   private:
    Result<std::size_t> read_some(std::uint64_t at, MutableBytes into) override {
      TRY(const std::size_t count, PassingFile::read_some(at, into));
      bytes_ += static_cast<std::int64_t>(count);
      return count;
    }

    std::int64_t& bytes_;
  };
};

/// Writes `mib` group commits of 1 MiB, crashes, and returns the bytes that the next start reads.
std::int64_t bytes_read_after_crash(FileSystem& disk, std::int64_t mib) {
  CountedReads files(disk);
  CommitLogOptions options;
  options.new_store = small_store_options().new_store;
  options.new_store.file_bytes = 1024 * kMiB;
  options.tail_bytes = 4 * kMiB;
  auto store = *CommitLogStore::open(files, options, {});
  const TopicId topic = protocol::uuid_from_halves(1, 1);
  const PartitionId partition = store->create({.topic = topic, .name = "t", .queue = {}, .start = {}})->partition;
  const protocol::Bytes batch = make_batch({.count = 1, .body_bytes = kMiB});
  for (std::int64_t i = 1; i <= mib; ++i) {
    const protocol::Instant now(std::chrono::milliseconds{100 * i});
    while (std::unique_ptr<Chore> task = store->background().next_chore(now)) {
      task->run();
      EXPECT_TRUE(store->background().finish(std::move(task)).has_value());
    }
    Reservation room = store->reserve(store->entry_bytes(batch.size()), Purpose::kProduce).value();
    store->append(partition, {.bytes = batch, .epoch = {}, .tag_hashes = {}, .now = {}}, room);
    EXPECT_TRUE(store->background().write_out(now).has_value());
  }
  store.reset();
  files.log_bytes = 0;
  store = *CommitLogStore::open(files, options, {});
  EXPECT_EQ(store->view(*store->find(topic, {})).end.value, mib);
  return files.log_bytes;
}

bool reports_unwritten_blocks(FileSystem& disk) {
  const std::unique_ptr<File> probe = disk.open("probe", {.mode = OpenMode::kCreate}).value();
  const bool reports = probe->allocate(0, kMiB).has_value() && probe->skip_hole(0) > 0;
  return disk.remove_file("probe").has_value() && reports;
}

TEST(RestartCost, ReadsFromAnEarlyCheckpointAndSkipsUnwrittenBlocks) {
  const TemporaryDirectory directory;
  const std::unique_ptr<FileSystem> disk = *open_posix_file_system(directory.path());
  if (!reports_unwritten_blocks(*disk)) GTEST_SKIP() << "the file system does not report unwritten blocks";
  // 4 MiB follow the checkpoint, and 36 are allocated behind them.
  EXPECT_LE(bytes_read_after_crash(*disk, 36), 20 * kMiB);
}

TEST(RestartCost, SearchesWrittenBlocksBehindTheEndForEntriesOnlyOnce) {
  MemoryFileSystem disk;
  constexpr LogGeometry kGeometry{16 * kMiB};
  ASSERT_TRUE(disk.make_directory("commitlog").has_value());
  ASSERT_TRUE(prepare_blocks(disk, next_preparation(kGeometry, {}, kMiB, {}, 1)).has_value());
  LogScan first(disk, kGeometry, 1, {LogPosition{0}});
  EXPECT_FALSE(first.next(LogPosition{8192}, LogPosition{kMiB}));
  EXPECT_GE(first.scanned_bytes(), kMiB - 8192);
  LogScan second(disk, kGeometry, 1, {LogPosition{0}});
  second.skip_headerless(first.headerless());
  EXPECT_FALSE(second.next(LogPosition{8184}, LogPosition{kMiB}));
  EXPECT_EQ(second.scanned_bytes(), static_cast<std::int64_t>(kScanWindowBytesMin));
}

TEST(LogScan, ASearchThatEndsWithinASuperblockReadsNothingBeyondIt) {
  MemoryFileSystem disk;
  constexpr LogGeometry kGeometry{16 * kMiB};
  ASSERT_TRUE(disk.make_directory("commitlog").has_value());
  ASSERT_TRUE(prepare_blocks(disk, next_preparation(kGeometry, {}, kMiB, {}, 1)).has_value());
  LogScan scan(disk, kGeometry, 1, {LogPosition{0}});
  EXPECT_FALSE(scan.next(LogPosition{0}, LogPosition{kSuperblockBytes / 2}));
  EXPECT_EQ(scan.scanned_bytes(), 0);
}

}  // namespace
}  // namespace braid::storage::restart_cost_test

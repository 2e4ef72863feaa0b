// A store on a modelled machine, whose writes advance a fake clock. The tests count the bytes that take each path.
#include "storage/commitlog/write/page_cache_bypass.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <span>
#include <string_view>
#include <utility>

#include "storage/commitlog/format/commit_log_format.h"
#include "storage/commitlog/maintenance/block_preparation.h"
#include "storage/commitlog/write/log_writer.h"
#include "storage/env/passing_file_system.h"
#include "storage/testing/env/memory_file_system.h"

namespace braid::storage::page_cache_bypass_test {
namespace {

using std::chrono::microseconds;
using std::chrono::nanoseconds;

constexpr std::uint32_t kSeed = 9;
constexpr LogGeometry kGeometry{8 << 20};
constexpr std::int32_t kWriteBytes = 8192;
constexpr int kWritesPerWindow = 2;
constexpr microseconds kFast{3};  // for one write
constexpr microseconds kSlow{24};

struct Machine {
  nanoseconds buffered_write = kSlow;
  nanoseconds direct_write = microseconds(6);
  ThreadTimes times;
  int buffered_writes = 0;
  int direct_writes = 0;
};

Machine& machine() {
  static Machine only;
  return only;
}

class TimedFile final : public PassingFile {
 public:
  using PassingFile::PassingFile;

 private:
  Result<std::size_t> write_some(std::uint64_t at, std::span<const ByteView> pieces) override {
    ++(direct() ? machine().direct_writes : machine().buffered_writes);
    machine().times.elapsed += direct() ? machine().direct_write : machine().buffered_write;
    if (!direct()) machine().times.cpu += machine().buffered_write;
    return PassingFile::write_some(at, pieces);
  }
};

class TimedFileSystem final : public PassingFileSystem {
 public:
  using PassingFileSystem::PassingFileSystem;

  Result<std::unique_ptr<File>> open(std::string_view path, OpenOptions options) override {
    TRY(std::unique_ptr<File> file, PassingFileSystem::open(path, options));
    return std::make_unique<TimedFile>(std::move(file));
  }
};

class Bypassing : public testing::Test {
 protected:
  Bypassing() {
    machine() = {};
    EXPECT_TRUE(disk_.make_directory("commitlog").has_value());
    const BlockPreparation all = next_preparation(kGeometry, LogPosition{0}, kGeometry.file_bytes, {}, kSeed);
    EXPECT_TRUE(prepare_blocks(disk_, all).has_value());
    EXPECT_TRUE(tail_.start(LogPosition{4096}, {}).has_value());
    const PageCacheBypass::Options bypass{.window_bytes = std::int64_t{kWritesPerWindow} * kWriteBytes,
                                          .write_bytes_min = kWriteBytes,
                                          .read_times = [] { return machine().times; }};
    writer_ = *LogWriter::create(files_, tail_, progress_, {kGeometry, kSeed, {}}, bypass);
  }

  /// Writes entries that no fsync waits for, each after a pause, and returns how many of the writes were direct.
  int write(int count, nanoseconds pause = {}, std::int32_t bytes = kWriteBytes) {
    const int before = machine().direct_writes;
    for (int i = 0; i < count; ++i) {
      machine().times.elapsed += pause;
      EXPECT_TRUE(tail_.make_room(bytes, progress_.written()).has_value());
      tail_.append(encode({.size_bytes = bytes, .type = EntryType::kSyncMark, .position = tail_.end()}, kSeed));
      tail_.append(protocol::Bytes(static_cast<std::size_t>(bytes - kEntryHeaderBytes)));
      progress_.publish(tail_.end(), false);
      EXPECT_TRUE(writer_->step({}).has_value());
      EXPECT_EQ(progress_.written(), tail_.end());
    }
    return machine().direct_writes - before;
  }

  MemoryFileSystem disk_;
  TimedFileSystem files_{disk_};
  Tail tail_{kGeometry, {.slab_bytes = 65536, .bytes_max = 131072}};
  LogProgress progress_{LogPosition{4096}};
  std::unique_ptr<LogWriter> writer_;
};

TEST_F(Bypassing, ASlowPageCacheGetsOnlySamplesAndNoFsyncIsAdded) {
  const auto syncs = disk_.calls(Operation::kSync);
  constexpr int kDirectWindows = 4 + 8 + 16 + 32 + 64 + 64;
  EXPECT_EQ(write(kWritesPerWindow * (kDirectWindows + 7)), kWritesPerWindow * kDirectWindows);
  EXPECT_EQ(machine().buffered_writes, kWritesPerWindow * 7);
  EXPECT_EQ(disk_.calls(Operation::kSync), syncs);
  EXPECT_EQ(progress_.synced(), LogPosition{4096}) << "a direct write is not durable";
}

TEST_F(Bypassing, AFastPageCacheGetsEverything) {
  machine().buffered_write = kFast;
  EXPECT_EQ(write(100), 0);
}

TEST_F(Bypassing, ALightLoadStaysInASlowPageCache) { EXPECT_EQ(write(100, 20 * kSlow), 0); }

TEST_F(Bypassing, SmallWritesStayInASlowPageCache) { EXPECT_EQ(write(100, {}, kWriteBytes / 2), 0); }

TEST_F(Bypassing, OneSlowWindowCostsTheShortestBypass) {
  write(kWritesPerWindow * 200);
  machine().buffered_write = kFast;
  EXPECT_LE(write(kWritesPerWindow * 130), kWritesPerWindow * PageCacheBypass::kWindowsMax);
  machine().buffered_write = kSlow;
  EXPECT_EQ(write(kWritesPerWindow), 0);
  machine().buffered_write = kFast;
  EXPECT_EQ(write(100), kWritesPerWindow * PageCacheBypass::kWindowsMin);
}

TEST_F(Bypassing, AFastSampleAmongSlowOnesShortensTheBypassOnlyALittle) {
  write(kWritesPerWindow * (1 + 4 + 1 + 8 + 1 + 16));
  machine().buffered_write = kFast;
  EXPECT_EQ(write(kWritesPerWindow), 0);
  machine().buffered_write = kSlow;
  EXPECT_EQ(write(kWritesPerWindow * (1 + 31 + 1)), kWritesPerWindow * 31);
}

TEST_F(Bypassing, TheBypassEndsWithTheLoad) {
  EXPECT_EQ(write(kWritesPerWindow + 1), 1);
  EXPECT_EQ(write(20, std::chrono::milliseconds(10)), 1);
}

TEST_F(Bypassing, ASlowerDiskGetsOnlySamples) {
  machine().direct_write = 3 * kSlow;
  constexpr int kCycleWindows = 1 + PageCacheBypass::kWindowsMin + PageCacheBypass::kPauseWindows;
  EXPECT_EQ(write(2 * kWritesPerWindow * kCycleWindows), 2 * kWritesPerWindow * PageCacheBypass::kWindowsMin);
}

}  // namespace
}  // namespace braid::storage::page_cache_bypass_test

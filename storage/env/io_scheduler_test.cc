#include "storage/env/io_scheduler.h"
#include <gtest/gtest.h>
#include <algorithm>
#include <array>
#include <thread>
#include <vector>
#include "storage/env/aligned_buffer.h"
#include "storage/env/disk_activity.h"
#include "storage/env/mapped_file.h"
#include "storage/env/paced_file_system.h"
#include "storage/env/passing_file_system.h"
#include "storage/env/posix_file_system.h"
#include "storage/env/posix_paced_reads.h"
#include "storage/env/sync_watch.h"
#include "storage/testing/env/memory_file_system.h"
#include "storage/testing/env/temporary_directory.h"

namespace braid::storage::io_scheduler_test {
namespace {

using Kib = std::vector<std::pair<std::uint64_t, std::uint64_t>>;

Kib in_kib(const std::vector<FileRange>& ranges) {
  Kib converted;
  for (const FileRange& range : ranges) converted.emplace_back(range.at >> 10, range.bytes >> 10);
  return converted;
}

class RecordingFile final : public PassingFile {
 public:
  using PassingFile::PassingFile;
  Result<void> write_back(FileRange range) override {
    written_back.push_back(range);
    return outcome;
  }

  std::vector<FileRange> written_back;
  Result<void> outcome = protocol::ok();
  std::vector<FileRange> permitted;  // the reads and writes that held a permit

 private:
  Result<std::size_t> read_some(std::uint64_t at, MutableBytes into) override {
    if (IoPermit::is_held()) permitted.push_back({at, into.size()});
    return PassingFile::read_some(at, into);
  }
  Result<std::size_t> write_some(std::uint64_t at, std::span<const ByteView> pieces) override {
    if (IoPermit::is_held()) permitted.push_back({at, pieces.front().size()});
    return PassingFile::write_some(at, pieces);
  }
};

class PacedIo : public testing::Test, public protocol::Clock {
 protected:
  void SetUp() override { scheduler_->note_durable_write(now_); }
  protocol::Instant now() const override { return now_; }
  protocol::WallTime wall_now() const override { return {}; }

  protocol::Instant now_;
  const std::shared_ptr<IoScheduler> scheduler_ = std::make_shared<IoScheduler>(*this);
  const std::unique_ptr<FileSystem> files_ = pace_file_system(std::make_unique<MemoryFileSystem>(), scheduler_);
};

TEST_F(PacedIo, WritesAreSentToTheDiskInPiecesOnlyBesideDurableWrites) {
  RecordingFile file(files_->open("a", {.mode = OpenMode::kCreate}).value());
  const protocol::Bytes bytes(600 << 10);
  std::thread([&] { EXPECT_TRUE(file.write(1024, bytes).has_value()); }).join();  // it has never asked for pacing
  EXPECT_EQ(in_kib(file.written_back), (Kib{{1, 256}, {257, 256}, {513, 88}}));
  file.outcome = file_error(EIO);
  EXPECT_EQ(file.write(0, bytes).error(), file_error(EIO));
  now_ += std::chrono::seconds(3);
  EXPECT_TRUE(file.write(0, bytes).has_value());
}

TEST_F(PacedIo, AnExceptionCoversOnlyItsThreadAndItsLifetime) {
  const auto file = files_->open("a", {.mode = OpenMode::kCreate}).value();
  {
    const UnpacedIo unpaced("the lane waits");
    const IoScope scope(IoClass::kHigh);
    EXPECT_FALSE(file->is_paced());
    EXPECT_EQ(UnpacedIo::reason(), "the lane waits");
    std::thread([&] { EXPECT_TRUE(file->is_paced()); }).join();
  }
  EXPECT_TRUE(file->is_paced());
}

TEST_F(PacedIo, EachDirectoryPacesItsOwnFiles) {
  const auto idle = pace_file_system(std::make_unique<MemoryFileSystem>(), std::make_shared<IoScheduler>(*this));
  EXPECT_FALSE(idle->open("a", {.mode = OpenMode::kCreate}).value()->is_paced());
  EXPECT_TRUE(files_->open("a", {.mode = OpenMode::kCreate}).value()->is_paced());
}

TEST_F(PacedIo, DirectWritesAndReadsTakePermits) {
  RecordingFile file(files_->open("a", {.mode = OpenMode::kCreate, .direct = true}).value());
  ASSERT_TRUE(file.direct());
  AlignedBuffer buffer = AlignedBuffer::allocate(600 << 10).value();
  std::ranges::fill(buffer.bytes(), std::byte{7});
  ASSERT_TRUE(file.write(0, ByteView(buffer.bytes())).has_value());
  EXPECT_EQ(file.read(0, buffer.bytes()).value(), buffer.size());
  EXPECT_EQ(in_kib(file.permitted), (Kib{{0, 600}, {0, 256}, {256, 256}, {512, 88}}));
}

TEST_F(PacedIo, ReadsSpanShortGapsAndAreSplitIntoPieces) {
  const auto planned = [](const std::vector<FileRange>& ranges) { return in_kib(plan_read_operations(ranges)); };
  EXPECT_EQ(planned({{100, 10}, {200, 4000}, {44 << 10, 1}, {88 << 10, 1}}), (Kib{{0, 48}, {88, 4}}));
  EXPECT_EQ(planned({{4096, 600 << 10}, {8192, 10}}), (Kib{{4, 256}, {260, 256}, {516, 88}}));
}

TEST_F(PacedIo, ConcurrentColdReadsLoadExactlyTheirPages) {
  const TemporaryDirectory directory;
  const auto files = pace_file_system(*open_posix_file_system(directory.path()), scheduler_);
  const auto file = *files->open("a", {.mode = OpenMode::kCreate});
  constexpr std::uint64_t kMib = 1 << 20;
  ASSERT_TRUE(file->write(0, protocol::Bytes(4 * kMib, std::byte{7})).has_value());
  const auto uncached = [&] { return in_kib(find_uncached(*file, std::array{FileRange{0, 4 * kMib}})); };
  EXPECT_EQ(uncached(), Kib{});
  if (!evict_pages(*file, 0) || uncached().empty()) GTEST_SKIP() << "the temporary directory is in memory";
  const auto read_half = [&](std::uint64_t at) {
    protocol::Bytes bytes(kMib / 2);
    EXPECT_EQ(file->read(at, bytes).value(), bytes.size());
    EXPECT_EQ(std::ranges::count(bytes, std::byte{7}), std::ssize(bytes));
  };
  {
    const std::array readers{std::jthread(read_half, 0), std::jthread(read_half, kMib),
                             std::jthread(read_half, 2 * kMib)};
  }
  EXPECT_EQ(uncached(), (Kib{{512, 512}, {1536, 512}, {2560, 1536}}));

  std::vector<FileRange> sweep{{3 * kMib + 300'000, 1}, {3 * kMib + 500'000, 1}};
  EXPECT_EQ(in_kib(plan_paced_load(*file, sweep)), (Kib{{3364, 4}, {3560, 4}}));
  for (std::uint64_t i = 20; i > 0; --i) sweep.insert(sweep.begin(), {3 * kMib + i * 1000, 1});
  EXPECT_EQ(in_kib(plan_paced_load(*file, sweep)), (Kib{{3072, 256}, {3328, 236}})) << "the thin end of a dense sweep";
}

TEST_F(PacedIo, ARegionIsLoadedWholeOnlyOnceSeveralSparseReadersHaveCome) {
  const TemporaryDirectory directory;
  const auto files = pace_file_system(*open_posix_file_system(directory.path()), scheduler_);
  const auto file = *files->open("a", {.mode = OpenMode::kCreate});
  constexpr std::uint64_t kMib = 1 << 20;
  ASSERT_TRUE(file->write(0, protocol::Bytes(4 * kMib, std::byte{7})).has_value());
  const auto cached_kib = [&] {
    std::uint64_t bytes = kMib;
    for (const FileRange& hole : find_uncached(*file, std::array{FileRange{kMib, kMib}})) bytes -= hole.bytes;
    return bytes >> 10U;
  };
  if (!evict_pages(*file, 0) || cached_kib() > 0) GTEST_SKIP() << "the temporary directory is in memory";
  const auto read_as_member = [&](std::uint64_t member) {
    std::vector<FileRange> ranges;
    for (std::uint64_t at = member * 16'384; at < 4 * kMib; at += kMib / 8) ranges.push_back({at, 1000});
    load_paced(*file, ranges);
  };
  read_as_member(0);
  EXPECT_EQ(cached_kib(), 32U);
  read_as_member(1);
  EXPECT_EQ(cached_kib(), 64U);
  read_as_member(2);
  EXPECT_EQ(cached_kib(), 1024U);
}

TEST_F(PacedIo, AJobLearnsOfASyncFailureThatAnotherJobReceived) {
  auto memory = std::make_unique<MemoryFileSystem>();
  memory->plan({.operation = Operation::kSyncDirectory});
  const auto files = track_disk_activity(std::move(memory), std::make_shared<DiskActivity>(*this));
  SyncWatch earlier(*files);
  EXPECT_TRUE(earlier.verify().has_value());
  EXPECT_EQ(files->sync_directory("").error(), file_error(EIO));
  EXPECT_EQ(earlier.verify().error(), file_error(EIO));
  EXPECT_TRUE(SyncWatch(*files).verify().has_value());
}

}  // namespace
}  // namespace braid::storage::io_scheduler_test

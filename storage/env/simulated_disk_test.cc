#include "storage/env/simulated_disk.h"

#include <gtest/gtest.h>

#include <array>
#include <utility>

#include "storage/env/aligned_buffer.h"
#include "storage/env/passing_file_system.h"
#include "storage/testing/env/memory_file_system.h"

namespace braid::storage::simulated_disk_test {

class SimulatedDisk : public testing::Test, public protocol::Clock {
 protected:
  static constexpr DiskModel kModel{"test", 5, 1000, 4096, 1000, 0};

  protocol::Instant now() const override { return now_; }
  protocol::WallTime wall_now() const override { return {}; }

  std::unique_ptr<FileSystem> simulated(const DiskModel& model,
                                        std::unique_ptr<FileSystem> real = std::make_unique<MemoryFileSystem>()) {
    return simulate_disk(std::move(real), model, *this, [this](std::chrono::nanoseconds time) { waited_ += time; });
  }
  std::unique_ptr<File> written(std::string_view path, std::size_t bytes) {
    std::unique_ptr<File> file = files_->open(path, {.mode = OpenMode::kCreate}).value();
    EXPECT_TRUE(file->write(0, protocol::Bytes(bytes)).has_value());
    return file;
  }
  /// The milliseconds that a call has waited.
  double waited_ms(const Result<void>& result) {
    EXPECT_TRUE(result.has_value());
    return std::chrono::duration<double, std::milli>(std::exchange(waited_, {})).count();
  }

  protocol::Instant now_;  // stands still, as if all calls came at once from different threads
  std::chrono::nanoseconds waited_{0};
  std::unique_ptr<FileSystem> files_ = simulated(kModel);
};

TEST_F(SimulatedDisk, ConcurrentFsyncsOverlapTheirLatencyAndShareTheOperations) {
  EXPECT_NEAR(waited_ms(written("a", 10)->sync()), 5, 0.01);
  EXPECT_NEAR(waited_ms(written("b", 10)->sync()), 6, 0.01);
  EXPECT_NEAR(waited_ms(files_->sync_directory("")), 7, 0.01);
  now_ += std::chrono::seconds(1);
  EXPECT_NEAR(waited_ms(written("c", 10)->sync()), 5, 0.01) << "an idle disk has no backlog and no credit";
}

TEST_F(SimulatedDisk, AnFsyncPaysOnceForTheBytesOfItsFileEvenAfterReopening) {
  written("a", 40 * kModel.operation_bytes_max);
  const std::unique_ptr<File> file = files_->open("a", {.mode = OpenMode::kWrite}).value();
  EXPECT_NEAR(waited_ms(file->sync()), 40, 0.01);
  now_ += std::chrono::seconds(1);
  EXPECT_NEAR(waited_ms(file->sync()), 5, 0.01);
}

TEST_F(SimulatedDisk, AnFsyncDoesNotPayAgainForWhatWasWrittenBack) {
  const std::unique_ptr<File> file = written("a", 40 * kModel.operation_bytes_max);
  EXPECT_NEAR(waited_ms(file->write_back({0, 30 * kModel.operation_bytes_max})), 30, 0.01);
  now_ += std::chrono::seconds(1);
  EXPECT_NEAR(waited_ms(file->sync()), 10, 0.01);
}

TEST_F(SimulatedDisk, FilesThatWereWrittenBackShareOneJournalCommit) {
  files_ = simulated(*find_disk_model("cloud"));
  const std::array files{written("a", 10), written("b", 10), written("c", 10)};
  for (const auto& file : files) file->start_write_back();
  ASSERT_TRUE(files[2]->write(10, protocol::Bytes(10)).has_value());
  const std::array<double, 3> expected_ms{3, 0, 3};
  for (std::size_t i = 0; i < files.size(); ++i) {
    now_ += std::chrono::seconds(1);
    EXPECT_NEAR(waited_ms(files[i]->sync()), expected_ms[i], 0.01) << i;
  }
}

TEST_F(SimulatedDisk, LargeTransfersShareTheBandwidth) {
  files_ = simulated(*find_disk_model("cloud"));
  EXPECT_NEAR(waited_ms(written("a", 1 << 20)->sync()), 8 + 2, 0.01);
  EXPECT_NEAR(waited_ms(written("b", 1 << 20)->sync()), 16 + 2, 0.01);
}

TEST_F(SimulatedDisk, OnlyAFileThatHasGrownWaitsForTheJournal) {
  files_ = simulated(*find_disk_model("cloud"));
  const std::unique_ptr<File> file = written("a", 10);
  EXPECT_NEAR(waited_ms(file->sync()), 3, 0.01);
  now_ += std::chrono::seconds(1);
  ASSERT_TRUE(file->write(0, protocol::Bytes(10)).has_value());
  EXPECT_NEAR(waited_ms(file->sync()), 1, 0.01);
}

TEST_F(SimulatedDisk, TheFirstWriteToAllocatedBlocksWaitsForTheJournal) {
  files_ = simulated(*find_disk_model("cloud"));
  const std::unique_ptr<File> file = files_->open("a", {.mode = OpenMode::kCreate}).value();
  ASSERT_TRUE(file->allocate(0, 4096).has_value());
  for (const double expected_ms : {3, 1}) {
    now_ += std::chrono::seconds(1);
    ASSERT_TRUE(file->write(0, protocol::Bytes(10)).has_value());
    EXPECT_NEAR(waited_ms(file->sync()), expected_ms, 0.01);
  }
}

TEST_F(SimulatedDisk, ADirectWriteProceedsBeforeItsFsync) {
  const std::unique_ptr<File> file = files_->open("a", {.mode = OpenMode::kCreate, .direct = true}).value();
  AlignedBuffer blocks = AlignedBuffer::allocate(40 * kModel.operation_bytes_max).value();
  EXPECT_EQ(waited_ms(file->write(0, blocks.bytes())), 0);
  now_ += std::chrono::milliseconds(30);
  EXPECT_NEAR(waited_ms(file->sync()), 10, 0.01);
}

TEST_F(SimulatedDisk, TheTimeOfTheRealDiskIsNotAdded) {
  struct SlowSync : PassingFileSystem {
    SlowSync(FileSystem& below, protocol::Instant& clock) : PassingFileSystem(below), time(clock) {}
    Result<void> sync_directory(std::string_view /*directory*/) override {
      time += std::chrono::milliseconds(3);
      return {};
    }
    protocol::Instant& time;
  };
  MemoryFileSystem memory;
  EXPECT_NEAR(waited_ms(simulated(kModel, std::make_unique<SlowSync>(memory, now_))->sync_directory("")), 2, 0.01);
}

}  // namespace braid::storage::simulated_disk_test

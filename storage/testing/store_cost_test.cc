// Counts the bytes that maintenance writes. BRAID_FULL runs each test at 10 and 100 times its everyday size.
#include <gtest/gtest.h>

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "storage/env/passing_file_system.h"
#include "storage/env/posix_file_system.h"
#include "storage/testing/env/temporary_directory.h"
#include "storage/testing/random_seed.h"
#include "storage/testing/small_store.h"

namespace braid::storage::store_cost_test {
namespace {

/// Counts writes by kind of file. Queue files stay sparse, so that gigabytes of units need no disk space.
class CountingFiles final : public PassingFileSystem {
 public:
  using PassingFileSystem::PassingFileSystem;

  struct Counts {
    std::int64_t bytes = 0;
    std::int64_t writes = 0;
    std::int64_t largest_bytes = 0;
    std::int64_t fsyncs = 0;
  };
  Counts units;
  Counts maps;
  Counts checkpoints;
  Counts others;

  Result<std::unique_ptr<File>> open(std::string_view path, OpenOptions options) override {
    TRY(std::unique_ptr<File> file, PassingFileSystem::open(path, options));
    Counts& counts = counts_of(path);
    return std::make_unique<CountingFile>(std::move(file), counts, &counts == &units);
  }
  Result<void> sync_directory(std::string_view /*directory*/) override { return protocol::ok(); }

 private:
  class CountingFile final : public PassingFile {
   public:
    CountingFile(std::unique_ptr<File> file, Counts& counts, bool is_sparse)
        : PassingFile(std::move(file)), counts_(counts), is_sparse_(is_sparse) {}
    Result<void> sync() override {
      ++counts_.fsyncs;
      return protocol::ok();
    }

   private:
    Result<std::size_t> write_some(std::uint64_t at, std::span<const ByteView> pieces) override {
      counts_.bytes += std::ssize(pieces[0]);
      counts_.largest_bytes = std::max(counts_.largest_bytes, std::ssize(pieces[0]));
      ++counts_.writes;
      if (!is_sparse_) return PassingFile::write_some(at, pieces.first(1));
      TRY_DO(truncate(at + pieces[0].size()));
      return pieces[0].size();
    }

    Counts& counts_;
    const bool is_sparse_;
  };

  Counts& counts_of(std::string_view path) {
    if (path.starts_with("checkpoint/")) return path.starts_with("checkpoint/slices-") ? maps : checkpoints;
    return path.starts_with("consumequeue/") && path.ends_with('0') ? units : others;
  }
};

/// The parameter is the size as a multiple of the everyday one.
class StoreCost : public testing::TestWithParam<std::int64_t> {
 protected:
  void open(std::int32_t partitions, std::int64_t file_bytes) {
    options_.new_store = small_store_options().new_store;
    options_.new_store.file_bytes = file_bytes;
    store_ = *CommitLogStore::open(files_, options_, {});
    for (std::int32_t i = 0; i < partitions; ++i) {
      if (i % 100 == 0) maintain();
      ids_.push_back(
          store_->create({.topic = protocol::uuid_from_halves(1, 1), .name = "t", .queue = QueueId{i}, .start = {}})
              ->partition);
    }
  }
  /// Appends to the next partition in turn.
  void append(const Bytes& batch) {
    auto room = store_->reserve(store_->entry_bytes(batch.size()), Purpose::kProduce);
    ASSERT_TRUE(room.has_value());
    store_->append(ids_[appended_++ % ids_.size()], {.bytes = batch, .epoch = {}, .tag_hashes = {}, .now = {}}, *room);
    if (appended_ % 100 == 0) maintain();
  }
  void maintain() {
    const std::int64_t before = files_.units.bytes;
    while (*store_->background().write_out({}) == Step::kWorked) {
    }
    while (auto task = store_->background().next_chore({})) {
      task->run();
      ASSERT_TRUE(store_->background().finish(std::move(task)).has_value());
    }
    largest_burst_bytes_ = std::max(largest_burst_bytes_, files_.units.bytes - before);
  }

  const TemporaryDirectory directory_;
  const std::unique_ptr<FileSystem> disk_ = *open_posix_file_system(directory_.path());
  CountingFiles files_{*disk_};
  CommitLogOptions options_;
  std::unique_ptr<CommitLogStore> store_;
  std::vector<PartitionId> ids_;
  std::size_t appended_ = 0;
  std::int64_t largest_burst_bytes_ = 0;
};

TEST_P(StoreCost, QueueWriteOutKeepsPaceWithBatchesOfManyRecords) {
  open(4, 1 << 30);
  const std::int64_t batches = 21'100 * GetParam();
  const Bytes batch = make_batch({.count = 400});
  for (std::int64_t i = 0; i < batches; ++i) append(batch);
  const std::int64_t unit_bytes = batches * 400 * 20;
  EXPECT_GE(files_.units.bytes, unit_bytes - 2 * kQueueRoundFileBytes);
  EXPECT_LE(largest_burst_bytes_, 2 * kQueueRoundFileBytes);
  // A round fsyncs the last file of each of the four queues, and the files that it has filled.
  EXPECT_LE(files_.units.fsyncs, 4 * (2 * unit_bytes / kQueueRoundFileBytes) + unit_bytes / (kQueueFileUnits * 20));
  print_count(static_cast<std::uint64_t>(largest_burst_bytes_), "bytes in the largest burst of queue write-out");

  const Bytes huge = make_batch({.count = 1'000'000});
  for (int i = 0; i < 10; ++i) append(huge);
  const std::int64_t before_close = files_.units.bytes;
  ASSERT_TRUE(store_->close().has_value());
  EXPECT_LE(files_.units.bytes - before_close, kQueueRoundFileBytes) << "a backlog does not delay the shutdown";
}

TEST_P(StoreCost, AQueueThatWasBusyFreesItsMemory) {
  options_.queue_round_bytes = 200 * sizeof(QueueRun);
  open(2, 1 << 30);
  const Bytes batch = make_batch({.body_bytes = 3});
  const PartitionId idle = ids_.back();
  for (std::int64_t i = 0; i < 400 * GetParam(); ++i) append(batch);
  ASSERT_GT(store_->state().partition(idle)->queue.memory_bytes(), 0U);
  ids_.pop_back();
  for (int i = 0; i < 400; ++i) append(batch);
  EXPECT_EQ(store_->state().partition(idle)->queue.memory_bytes(), 0U);
}

TEST_P(StoreCost, ShortQueuesStayInMemoryUpToTheirCommonLimit) {
  options_.tail_bytes = 128 << 10;
  options_.slab_bytes = 8 << 10;
  options_.queue_round_bytes = 500 * sizeof(QueueRun);
  const auto runs_max = static_cast<std::int64_t>(kQueueMemoryPerTailByte * (128 << 10) / sizeof(QueueRun));
  open(500, 1 << 30);
  const Bytes batch = make_batch({.body_bytes = 3});
  for (std::int64_t i = 0; i < runs_max - 100; ++i) append(batch);
  EXPECT_EQ(files_.units.writes, 0);
  const std::int64_t batches = 2 * runs_max * GetParam();
  for (std::int64_t i = 0; i < batches; ++i) append(batch);
  std::int64_t runs = 0;
  for (const auto& [id, partition] : store_->state().partitions()) runs += partition.queue.run_count();
  EXPECT_LE(runs, runs_max + 1000);
  EXPECT_LE(files_.units.writes, (batches + 1000) / (runs_max / 500)) << "only queues above the average are written";
}

TEST_P(StoreCost, ACheckpointDoesNotGrowWithTheSlicesOfSealedFiles) {
  constexpr std::int32_t kPartitions = 2000;
  constexpr std::int64_t kFileBytes = 320 << 10;  // just over one batch of each partition
  const std::int64_t log_files = 110 * GetParam();
  options_.checkpoint_interval_bytes = 50 * kFileBytes;
  options_.prepared_bytes_min = options_.prepared_bytes_max = kFileBytes;
  open(kPartitions, kFileBytes);
  const Bytes batch = make_batch({.body_bytes = 3});
  while (store_->progress().synced.value < log_files * kFileBytes && !HasFailure()) append(batch);
  files_.checkpoints = {};
  append(batch);  // so that closing writes a checkpoint even if one was just taken
  ASSERT_TRUE(store_->close().has_value());
  EXPECT_EQ(files_.maps.writes, log_files);
  EXPECT_GE(files_.maps.bytes, (log_files - 1) * kPartitions * 56);
  std::int64_t run_bytes = 0;  // bounded by queue write-out
  for (const auto& [id, partition] : store_->state().partitions()) run_bytes += 32 * partition.queue.run_count();
  EXPECT_GT(files_.checkpoints.largest_bytes, run_bytes);
  EXPECT_LE(files_.checkpoints.largest_bytes - run_bytes, 150 * kPartitions + 16 * log_files);
  print_count(static_cast<std::uint64_t>(files_.checkpoints.largest_bytes), "bytes in the last checkpoint");
}

INSTANTIATE_TEST_SUITE_P(Scale, StoreCost,
                         testing::ValuesIn(test_scale(0, 1) == 0 ? std::vector<std::int64_t>{1}
                                                                 : std::vector<std::int64_t>{10, 100}));

}  // namespace
}  // namespace braid::storage::store_cost_test

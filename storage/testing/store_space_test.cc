// A CommitLogStore whose snapshot is large: what a full disk keeps for it, and when it is worth writing.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "storage/errors.h"
#include "storage/limits.h"
#include "storage/testing/test_store.h"

namespace braid::storage::store_space_test {
namespace {

/// The snapshot takes about 22 KiB, and a log file 128 KiB. The log is too small for a reserve.
class StoreSpace : public testing::Test {
 protected:
  static constexpr int kPartitions = 20;
  static constexpr std::size_t kStateBytes = 1000;

  StoreSpace() {
    store_.options().essential_bytes = 8 * 1024;
    EXPECT_TRUE(store_.open());
    for (int i = 0; i < kPartitions; ++i) quiet_.push_back(store_.create("quiet", i));
    store_.create("busy");
    keep_states(kStateBytes);
    EXPECT_TRUE(store_.close_and_open());
    busy_ = store_.named("busy");
    quiet_ = store_.store().partitions();
    std::erase(quiet_, busy_);
    pass_time();
  }

  void keep_states(std::size_t bytes) {
    for (const PartitionId id : quiet_) store_.store().keep_state(id, Offset{0}, Bytes(bytes, std::byte{7}));
  }
  void pass_time(int retries = 3) {
    for (int i = 0; i < retries; ++i) store_.settle(now_ms_ += 2 * kDiskFullRetryMs);
  }
  void write(int batches) {
    for (int i = 0; i < batches; ++i) {
      store_.append(busy_, 1000);
      store_.settle(now_ms_);
    }
  }
  /// Another program takes every free block.
  void take_free_space() {
    const DiskSpace space = *store_.files().space();
    store_.files().set_capacity(space.total_bytes - space.available_bytes);
  }
  void fill_disk() {
    take_free_space();
    while (accepts_records()) {
      write(1);
      take_free_space();
    }
    pass_time();
    take_free_space();
  }
  bool accepts_records() { return store_.store().reserve(1200, Purpose::kProduce).has_value(); }
  void delete_records() { store_.trim(busy_, store_.store().view(busy_).end); }
  bool exists(const std::string& path) { return store_.files().open(path, {}).has_value(); }
  bool has_checkpoint() { return exists("checkpoint/0") || exists("checkpoint/1"); }
  LogPosition end() { return store_.store().progress().written; }
  void roll() {
    store_.store().background().roll();
    pass_time();
  }

  TestStore store_;
  std::vector<PartitionId> quiet_;
  PartitionId busy_;
  std::int64_t now_ms_ = 0;
};

TEST_F(StoreSpace, ProducerStatesLeaveTheBlocksOfTheSnapshot) {
  write(400);
  fill_disk();
  int persisted = 0;
  while (store_.store().persist_state(quiet_.front()).has_value()) ++persisted;
  EXPECT_GT(persisted, 0);
  EXPECT_TRUE(store_.store().reserve(kPartitions * kStateBytes, Purpose::kEssential).has_value());
  delete_records();
  pass_time();
  EXPECT_TRUE(accepts_records());
}

TEST_F(StoreSpace, CheckpointsStayOnAFullDiskUntilADeletionNeedsTheirSpace) {
  write(400);
  fill_disk();
  EXPECT_TRUE(has_checkpoint());
  keep_states(kStateBytes * 3 / 2);  // the snapshot outgrows its blocks
  delete_records();
  pass_time();
  EXPECT_FALSE(exists(log_file_path(LogPosition{0})));
  EXPECT_TRUE(accepts_records());
  EXPECT_TRUE(has_checkpoint());
  ASSERT_TRUE(store_.reopen_after({CutVariant::kDropUnsynced, 0}));
  EXPECT_EQ(store_.report().findings_count, 0);
}

TEST_F(StoreSpace, ADeletionThatFindsNoBlockWaitsForThoseOfTheCheckpoints) {
  write(400);
  fill_disk();
  Offset start{1};
  while (store_.store().trim(busy_, start).has_value()) ++start.value;
  EXPECT_EQ(store_.store().trim(busy_, start).error(), make_error_code(StorageErrc::not_yet));
  pass_time();
  EXPECT_TRUE(store_.store().trim(busy_, start).has_value());
}

TEST_F(StoreSpace, ARollOnAFullDiskDoesNotStrandTheBlocksOfTheSnapshot) {
  while (end().value < 2 * store_.store().file_bytes()) write(1);
  ASSERT_TRUE(remove_checkpoints(store_.files()).has_value());
  const DiskSpace space = *store_.files().space();
  store_.files().set_capacity(space.total_bytes - space.available_bytes + 16 * 1024);  // one piece of the next file
  store_.store().background().roll();
  store_.settle(now_ms_);
  ASSERT_GT(end().value, 3 * store_.store().file_bytes());
  delete_records();
  pass_time(6);
  EXPECT_FALSE(exists(log_file_path(LogPosition{0})));
}

TEST_F(StoreSpace, TheFileThatHoldsASnapshotDoesNotPayForTheNext) {
  write(200);
  delete_records();
  // The cleaner closes an active file that is mostly dead, as one is that holds only a snapshot.
  int rolls = 0;
  for (; rolls < 10 && end().value % store_.store().file_bytes() > 2 * kSuperblockBytes; ++rolls) roll();
  EXPECT_LE(rolls, 2);
  EXPECT_FALSE(exists(log_file_path(LogPosition{0})));
}

TEST_F(StoreSpace, ASparseFileCountsOnlyItsBlocks) {
  write(150);
  const std::string first = log_file_path(LogPosition{0});
  ASSERT_TRUE((*store_.files().open(first, {.mode = OpenMode::kWrite}))->punch_hole({8192, 112 * 1024}).has_value());
  delete_records();
  pass_time();
  EXPECT_TRUE(exists(first));
  store_.store().background().discard_spare_files();
  pass_time();
  EXPECT_FALSE(exists(first)) << "erasure does not wait";
}

TEST_F(StoreSpace, ACheckpointThatDoesNotFitIsNotWrittenAgainAndAgain) {
  write(100);
  keep_states(20 * kStateBytes);
  const DiskSpace space = *store_.files().space();
  store_.files().set_capacity(space.total_bytes - space.available_bytes + 200 * 1024);
  store_.store().background().checkpoints().request();
  pass_time();
  const std::uint64_t changes = store_.files().changes();
  pass_time(20);
  EXPECT_EQ(store_.files().changes(), changes);
  EXPECT_TRUE(accepts_records());
  store_.files().set_capacity(space.total_bytes);
  pass_time();
  EXPECT_TRUE(store_.store().background().checkpoints().is_current());
}

}  // namespace
}  // namespace braid::storage::store_space_test

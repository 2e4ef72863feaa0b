// What lets a log file go: a snapshot in the log of all partitions, however many they are and whatever is kept of them.
#include <gtest/gtest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include "storage/errors.h"
#include "storage/limits.h"
#include "storage/testing/test_store.h"

namespace braid::storage::store_snapshot_test {
namespace {

const PowerCut kKilled{CutVariant::kKeepAll, 0};

/// A store whose partitions take more in a snapshot than a log file holds.
class StoreSnapshot : public testing::Test {
 protected:
  static constexpr int kPartitions = 800;

  StoreSnapshot() {
    const std::string name(200, 'n');
    for (int i = 0; i < kPartitions; ++i) {
      store_.create(name + std::to_string(i));
      store_.settle();
    }
    busy_ = store_.create("busy");
  }
  std::size_t log_files() { return store_.files().list("commitlog")->size(); }
  /// Appends some files' worth and deletes it all.
  void come_and_go() {
    for (int i = 0; i < 600; ++i) {
      store_.append(busy_, 1000);
      if (i % 10 == 0) store_.trim(busy_, store_.store().view(busy_).end);
      store_.settle();
    }
    store_.trim(busy_, store_.store().view(busy_).end);
    store_.settle();
  }

  TestStore store_;
  PartitionId busy_;
};

TEST_F(StoreSnapshot, FilesGoHoweverManyPartitionsThereAre) {
  come_and_go();
  EXPECT_FALSE(store_.files().open(log_file_path(LogPosition{0}), {}).has_value()) << "the first file is still there";
  EXPECT_LE(log_files(), 6U);
  EXPECT_EQ(store_.difference_to_model(), "");
  for (const char* const derived : {"checkpoint", "consumequeue"})
    ASSERT_TRUE(remove_tree(store_.files(), derived).has_value());
  ASSERT_TRUE(store_.reopen_after(kKilled));
  EXPECT_EQ(store_.report().findings_count, 0);
  if (store_.report().was_cut) store_.model().raise_epochs();
  EXPECT_EQ(store_.difference_to_model(), "");
}

TEST_F(StoreSnapshot, FilesGoHoweverMuchIsKeptOfAPartition) {
  const PartitionId large = store_.named("busy");
  store_.append(large);
  const Bytes producers(200'000, std::byte{7});
  store_.store().keep_state(large, store_.store().view(large).end, producers);
  come_and_go();
  EXPECT_FALSE(store_.files().open(log_file_path(LogPosition{0}), {}).has_value()) << "the first file is still there";
  const PartitionView view = store_.store().view(large);
  EXPECT_TRUE(std::ranges::equal(view.kept_state, producers));
  EXPECT_EQ(view.kept_as_of, Offset{2});
}

// A snapshot larger than what commits and deletes need.
TEST(StoreSnapshotOnAFullDisk, HasItsRoomAndWhatIsDeletedGoes) {
  TestStore store;
  store.options().essential_bytes = 8 * 1024;
  ASSERT_TRUE(store.open());
  const std::string name(200, 'n');
  for (int i = 0; i < 60; ++i) {
    store.create(name + std::to_string(i));
    store.settle();
  }
  store.create("busy");
  ASSERT_TRUE(store.close_and_open());
  const PartitionId busy = store.named("busy");
  store.files().set_capacity(2 << 20);
  std::int64_t now_ms = 0;
  const auto is_full = [&] {
    store.settle(now_ms += 2 * kDiskFullRetryMs);
    const auto room = store.store().reserve(1000, Purpose::kProduce);
    return room.has_error() && room.error() == make_error_code(StorageErrc::disk_full);
  };
  for (int i = 0; i < 20'000 && !is_full(); ++i) store.append(busy, 800);
  const auto others = store.files().open("of-others", {.mode = OpenMode::kCreate});
  for (std::uint64_t at = 0; (*others)->write(at, Bytes(4096)).has_value();) at += 4096;
  ASSERT_TRUE(is_full());
  store.trim(busy, store.store().view(busy).end);
  for (int i = 0; i < 100 && is_full(); ++i) continue;
  EXPECT_FALSE(is_full());
  EXPECT_EQ(store.difference_to_model(), "");
}

}  // namespace
}  // namespace braid::storage::store_snapshot_test

// Slice maps are never rewritten, so a restart must apply what happened after they were sealed.
#include <gtest/gtest.h>

#include <map>
#include <string>
#include <vector>

#include "storage/commitlog/state/slice_map.h"
#include "storage/testing/test_store.h"

namespace braid::storage::store_slice_map_test {
namespace {

class SliceMaps : public testing::Test {
 protected:
  SliceMaps() { fill(); }

  /// Appends about three log files.
  void fill() {
    for (int i = 0; i < 40; ++i) store_.append(i % 2 == 0 ? a_ : b_, 10'000);
    store_.settle();
  }
  std::map<std::string, std::vector<Slice>> slices() {
    std::map<std::string, std::vector<Slice>> all;
    for (const auto& [id, partition] : store_.store().state().partitions())
      all[partition.identity->name].assign(partition.slices.all().begin(), partition.slices.all().end());
    return all;
  }
  void expect_same_after_restart() {
    store_.settle();
    const auto before = slices();
    ASSERT_GE(store_.store().state().sealed().size(), 2U);
    ASSERT_TRUE(store_.close_and_open());
    EXPECT_EQ(store_.report().scanned_from, store_.report().end);
    EXPECT_EQ(slices(), before);
  }

  TestStore store_;
  PartitionId a_ = store_.create("a");
  PartitionId b_ = store_.create("b");
  const std::string first_map_ = slice_map_path(LogPosition{0});
};

TEST_F(SliceMaps, ReflectLaterTruncations) {
  ASSERT_TRUE(store_.store().truncate(a_, Offset{4}).has_value());
  fill();
  ASSERT_TRUE(store_.store().truncate(b_, Offset{50}).has_value());
  expect_same_after_restart();
}

TEST_F(SliceMaps, DoNotApplyToARecreatedPartition) {
  const TopicId topic = store_.store().view(a_).topic;
  ASSERT_TRUE(store_.store().remove(a_).has_value());
  ASSERT_TRUE(store_.store().create({.topic = topic, .name = "a", .queue = {}, .start = Offset{1000}}).has_value());
  expect_same_after_restart();
}

TEST_F(SliceMaps, AreDeletedWithTheirLogFileOrByTheNextStart) {
  for (const PartitionId id : {a_, b_}) store_.trim(id, Offset{30});
  for (int i = 0; i < 5; ++i) fill();
  ASSERT_TRUE(store_.files().open(first_map_, {.mode = OpenMode::kCreateNew}).has_value());
  expect_same_after_restart();
  EXPECT_TRUE(store_.files().open(first_map_, {}).has_error());
}

TEST_F(SliceMaps, AreRebuiltWhenDamagedOrMissing) {
  const auto before = slices();
  for (const bool is_deleted : {false, true}) {
    ASSERT_TRUE((is_deleted ? store_.files().remove_file(first_map_) : store_.files().damage(first_map_, 47, Bytes(1)))
                    .has_value());
    ASSERT_TRUE(store_.close_and_open());
    EXPECT_TRUE(store_.report().has(RecoveryFinding::Kind::kBadCheckpoint));
    EXPECT_EQ(slices(), before);
    expect_same_after_restart();
  }
}

}  // namespace
}  // namespace braid::storage::store_slice_map_test

// What replication does to a partition with relocated segments: truncation, reset, and a second assignment.
#include <gtest/gtest.h>

#include "storage/testing/cleaned_store.h"

namespace braid::storage {
namespace {
namespace replica_test {

constexpr CleaningPolicy kCompacting{.compacts = true, .dirty_ratio_min = 0, .segment_ms = 1, .segment_bytes = 12'000};

class RelocatedReplica : public CleanedStoreTest {
 protected:
  /// Offsets 0 to 29 are in three relocated segments, and 30 to 32 in the layout's files.
  void SetUp() override {
    CleanedStoreTest::SetUp();
    world.create(1, kCompacting);
    append(30);
    world.clean(10);
    append(3);
    ASSERT_EQ(world.store->table().entry(world.id(1)).boundary, Offset{30});
  }
  void append(int count) {
    for (int i = 0; i < count; ++i) world.append(1, {{std::to_string(++keys_), std::string(1000, 'v')}});
  }
  void truncate(std::int64_t end) {
    ASSERT_EQ(world.store->truncate(world.id(1), Offset{end}).error(), boost::system::error_code{});
    EXPECT_EQ(world.view(1).end.value, end);
    world.appended[1].erase(world.appended[1].lower_bound(end), world.appended[1].end());
  }
  void expect_usable() {
    for (int round = 0; round < 2; ++round) {
      append(4);
      EXPECT_EQ(world.consume(1), world.appended[1]);
      restart();
      world.clean(10);
      EXPECT_EQ(world.consume(1), world.appended[1]);
    }
    EXPECT_EQ(world.messages, "");
  }

 private:
  int keys_ = 0;
};
INSTANTIATE_TEST_SUITE_P(Layouts, RelocatedReplica, testing::ValuesIn(kTestLayouts), layout_test_name);

TEST_P(RelocatedReplica, IsTruncatedAtAndBelowTheBoundary) {
  for (const std::int64_t end : {30, 27, 11, 0}) {
    ReadPlan plan = world.store->plan_read(world.id(1), {Offset{end}, world.view(1).end, 1}).value();
    truncate(end);
    EXPECT_EQ(world.store->read(plan).error(), make_error_code(StorageErrc::stale_read));
    plan = {};  // it must not outlive the store
    expect_usable();
  }
}

TEST_P(RelocatedReplica, IsResetToAnyOffset) {
  for (const std::int64_t start : {1000, 7, 0}) {
    ASSERT_TRUE(world.store->reset(world.id(1), Offset{start}).has_value());
    world.appended.clear();
    expect_usable();
    EXPECT_EQ(world.view(1).start.value, start);
  }
}

TEST_P(RelocatedReplica, StartsEmptyWhenItIsAssignedAgain) {
  for (const bool restarts : {false, true}) {
    ASSERT_TRUE(world.store->remove(world.id(1)).has_value());
    world.settle();
    if (restarts) restart();
    world.create(1, kCompacting);
    world.appended.clear();
    expect_usable();
  }
}

TEST_P(RelocatedReplica, DiscardsACompactionThatATruncationOvertook) {
  bool has_written = false;
  disk.observe([&](const MemoryCall& call) {
    has_written |=
        call.changes_disk && call.path.starts_with(kRelocatedDirectory) && call.operation == Operation::kSyncDirectory;
  });
  world.between_jobs = [&] {
    if (has_written && world.view(1).end == Offset{33}) truncate(15);
  };
  world.clean(10);
  disk.observe({});
  world.between_jobs = nullptr;
  EXPECT_EQ(world.view(1).end, Offset{15});
  expect_usable();
}

TEST_P(RelocatedReplica, PowerLossDuringATruncationLeavesTheOldLogOrTheNewOne) {
  const RecordsByOffset before = world.appended[1];
  std::vector<std::unique_ptr<MemoryFileSystem>> images;
  disk.observe([&](const MemoryCall& call) {
    if (!call.changes_disk) return;
    for (const CutVariant variant : {CutVariant::kDropUnsynced, CutVariant::kRandomPages, CutVariant::kKeepAll})
      images.push_back(disk.after_cut({variant, images.size()}));
  });
  truncate(15);
  append(2);
  world.clean(10);
  disk.observe({});
  ASSERT_GT(images.size(), 30U);
  for (const auto& image : images) {
    CleanedStore recovered(*image, GetParam());
    ASSERT_EQ(recovered.open().error(), boost::system::error_code{});
    const std::int64_t end = std::max<std::int64_t>(recovered.view(1).end.value, 15);
    const RecordsByOffset after(world.appended[1].begin(), world.appended[1].lower_bound(end));
    ASSERT_EQ(recovered.consume(1), end == 33 ? before : after);
  }
}

}  // namespace replica_test
}  // namespace
}  // namespace braid::storage

// The log start moves in steps, and erasure still counts from the expiry.
#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <vector>

#include "storage/testing/cleaned_store.h"

namespace braid::storage {
namespace {
namespace retention_step_test {

constexpr std::int64_t kHourMs = 3'600'000;
using Starts = std::vector<std::int64_t>;

class RetentionSteps : public CleanedStoreTest {
 protected:
  /// Appends a batch to topics 1 and 2 every hour, and returns the log starts that topic 1 gets.
  Starts run_hours(int hours) {
    Starts starts;
    for (int hour = 0; hour < hours; ++hour) {
      const Offset before = world.view(1).start;
      for (const int topic : {1, 2}) fill(topic, 1, 10);
      world.clean(kHourMs - 2);
      world.clean(1, 2);
      if (world.view(1).start != before) starts.push_back(world.view(1).start.value);
    }
    return starts;
  }
};
INSTANTIATE_TEST_SUITE_P(Layouts, RetentionSteps, testing::ValuesIn(kTestLayouts), layout_test_name);

TEST_P(RetentionSteps, AreASixteenthOfRetentionMsOrHalfOfSegmentMsAlsoAcrossRestarts) {
  world.create(1, {{.retention = {.ms = 1600}}});
  world.create(2, {{.retention = {.ms = 1600}, .segment_ms = 100}});
  for (int i = 0; i < 30; ++i) {
    fill(1, 1, 3000);
    fill(2, 1, 3000, 10);
  }
  const auto starts_after = [&](std::int64_t duration_ms) {
    restart();
    world.clean(duration_ms);
    return Starts{world.view(1).start.value, world.view(2).start.value};
  };
  EXPECT_EQ(starts_after(1350), (Starts{0, 0}));
  EXPECT_EQ(starts_after(1), (Starts{0, 6}));
  EXPECT_EQ(starts_after(49), (Starts{0, 6}));
  EXPECT_EQ(starts_after(1), (Starts{11, 6}));
  expect_contents(1, world.appended_from(1, 11));
}

TEST_P(RetentionSteps, AreASixteenthOfRetentionBytesOrHalfOfSegmentBytes) {
  constexpr std::int64_t kBatchBytes = 80;
  world.create(1, {{.retention = {.bytes = 48 * kBatchBytes}}});
  world.create(2, CleaningPolicy{});
  fill(1, 48, 10);
  EXPECT_EQ(run_hours(8), (Starts{4, 8}));
  world.policies[CleanedStore::topic_id(1)].segment_bytes = 2 * kBatchBytes;
  EXPECT_EQ(run_hours(4), (Starts{10, 12}));
}

TEST_P(RetentionSteps, ComeAtEveryCheckAboveEightyPercentOfTheDisk) {
  world.create(1, {{.retention = {.ms = 1600}}});
  fill(1, 10, 10, 10);
  ASSERT_TRUE(disk.open("other", {.mode = OpenMode::kCreate}).value()->write(0, Bytes(16U << 20)).has_value());
  disk.set_capacity(static_cast<std::uint64_t>(used_bytes() * 100 / 79));
  world.clean(1501);
  EXPECT_EQ(world.view(1).start, Offset{0});
  disk.set_capacity(static_cast<std::uint64_t>(used_bytes() * 100 / 81));
  world.clean();
  EXPECT_EQ(world.view(1).start, Offset{1});
  world.clean(10);
  EXPECT_EQ(world.view(1).start, Offset{2});
}

TEST_P(RetentionSteps, AreNotShortenedByTheDeadlinesOfAnotherTopic) {
  world.create(1, {{.retention = {.ms = 96 * kHourMs}}});
  world.create(2, {{.retention = {.ms = 96 * kHourMs}, .segment_ms = 2 * kHourMs}});
  run_hours(20);
  world.clean(76 * kHourMs);
  EXPECT_EQ(run_hours(14), (Starts{7, 14}));
}

}  // namespace retention_step_test
}  // namespace
}  // namespace braid::storage

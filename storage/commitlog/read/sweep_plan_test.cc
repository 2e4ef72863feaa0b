// Sweeps over a log in which the partitions take turns, with entries of one size.
#include "storage/commitlog/read/sweep_plan.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <vector>

#include "storage/commitlog/read/limits.h"

namespace braid::storage::sweep_plan_test {
namespace {

constexpr std::int64_t kKiB = 1 << 10;
constexpr std::int64_t kMiB = 1 << 20;
constexpr LogGeometry kGeometry{1024 * kMiB};
constexpr LogPosition kFarTail{8192 * kMiB};

class Sweep : public testing::Test {
 protected:
  /// Adds a partition with `known` entries that are `distance` apart, and a limit that admits `admitted` of them.
  void add(std::int64_t first, std::int64_t distance, std::int64_t size, int admitted, int known,
           LogPosition window_end = LogPosition{INT64_MAX}) {
    std::vector<Extent>& extents = extents_.emplace_back();
    for (int i = 0; i < known; ++i)
      extents.push_back({LogPosition{first + i * distance}, static_cast<std::int32_t>(size)});
    const auto bytes_max = static_cast<std::size_t>(admitted * (size - 95));
    parts_.push_back(
        admit(extents, {.from = {}, .end = {}, .bytes_max = bytes_max, .position_end = window_end}, budget_));
  }
  SweepPlan plan(LogPosition tail_begin = kFarTail) { return plan_sweep(parts_, budget_, kGeometry, tail_begin); }
  std::vector<std::size_t> counts() {
    const SweepPlan planned = plan();
    return {planned.counts.begin(), planned.counts.end()};
  }

  ReadBudget budget_{.bytes_left = SIZE_MAX / 2};
  std::deque<std::vector<Extent>> extents_;
  std::vector<SweepPart> parts_;
};

TEST_F(Sweep, DensityDecidesWhoReadsAhead) {
  struct Case {
    const char* name;
    std::int64_t size, distance;
    Density density;
    bool is_sequential;
    std::size_t ahead;
  };
  for (const Case& given :
       {Case{"the only partition", 16 * kKiB, 16 * kKiB, Density::kContiguous, true, 0},
        Case{"one of two", 16 * kKiB, 32 * kKiB, Density::kContiguous, true, 0},
        Case{"small entries", kKiB, 20 * kKiB, Density::kDense, false, 0},
        Case{"one of 48", 16 * kKiB, 768 * kKiB, Density::kSparse, false, 64},
        Case{"large entries", 512 * kKiB, 4 * kMiB, Density::kSparse, false, kSparseReadsAheadMax}}) {
    SCOPED_TRACE(given.name);
    parts_.clear();
    add(kMiB, given.distance, given.size, 64, 128);
    const SweepPlan planned = plan();
    EXPECT_EQ(planned.counts.front(), 64U);
    EXPECT_EQ(planned.demand.density(), given.density);
    EXPECT_EQ(planned.is_sequential(LogPosition{kMiB}), given.is_sequential);
    ASSERT_EQ(planned.ahead.size(), given.ahead);
    if (given.ahead == 0) continue;
    EXPECT_EQ(planned.ahead.front().begin.value, kMiB + 64 * given.distance);
    EXPECT_EQ(planned.ahead.front().bytes(), std::min(given.size, 128 * kKiB));
  }
}

TEST_F(Sweep, PartitionsAreJudgedTogetherAndEachFileByItself) {
  for (int i = 0; i < 4; ++i) add(1024 * kMiB + i * 16 * kKiB, 64 * kKiB, 16 * kKiB, 8, 8);
  add(kMiB, 4 * kMiB, 16 * kKiB, 8, 8);
  const SweepPlan planned = plan();
  ASSERT_EQ(planned.loads.size(), 2U);
  EXPECT_EQ(planned.loads[1].demand.span, (Stretch{LogPosition{1024 * kMiB}, LogPosition{1024 * kMiB + 512 * kKiB}}));
  EXPECT_FALSE(planned.is_sequential(LogPosition{kMiB}));
  EXPECT_TRUE(planned.is_sequential(LogPosition{1024 * kMiB + 64 * kKiB}));
  EXPECT_FALSE(planned.is_sequential(LogPosition{2048 * kMiB}));
}

TEST_F(Sweep, NothingInTheTailIsLoadedOrReadAhead) {
  add(kMiB, kMiB, 16 * kKiB, 8, 16);
  EXPECT_EQ(plan(LogPosition{12 * kMiB}).ahead.size(), 3U);
  EXPECT_EQ(plan(LogPosition{4 * kMiB}).demand.bytes, 48 * kKiB);
  EXPECT_TRUE(plan(LogPosition{kMiB}).loads.empty());
  EXPECT_EQ(plan(LogPosition{kMiB}).counts.front(), 8U);

  parts_.clear();
  add(kMiB, 16 * kKiB, 16 * kKiB, 8, 8);
  EXPECT_FALSE(plan(LogPosition{16 * kMiB}).is_sequential(LogPosition{kMiB}));
}

TEST_F(Sweep, LimitedPartitionsEndWhereMostOfThemDo) {
  budget_.ends_together = true;
  for (int i = 0; i < 7; ++i) add(kMiB + i * kKiB, 16 * kKiB, kKiB, 16, 20);
  add(kMiB + 8 * kKiB, 32 * kKiB, kKiB, 16, 20);  // half as dense
  add(100 * kMiB, 16 * kKiB, kKiB, 16, 20);       // far ahead
  add(200 * kMiB, 16 * kKiB, kKiB, 16, 10);       // complete
  EXPECT_EQ(counts(), (std::vector<std::size_t>{16, 16, 16, 16, 16, 16, 16, 9, 5, 10}));
  EXPECT_EQ(plan().end.value, kMiB + 244 * kKiB);
}

TEST_F(Sweep, SweepBytesTakeTheEntriesThatComeFirst) {
  add(kMiB, 2 * kKiB, kKiB, 10, 10);
  add(kMiB + kKiB, 2 * kKiB, kKiB, 10, 10);
  add(2 * kMiB, 2 * kKiB, kKiB, 10, 10);
  budget_.sweep_bytes = 5 * kKiB;
  EXPECT_EQ(counts(), (std::vector<std::size_t>{3, 2, 0}));
  EXPECT_EQ(plan().end.value, kMiB + 5 * kKiB);
  budget_.sweep_bytes = 1;
  EXPECT_EQ(counts(), (std::vector<std::size_t>{1, 0, 0}));
  budget_.sweep_bytes = 30 * kKiB;
  EXPECT_EQ(counts(), (std::vector<std::size_t>{10, 10, 10}));
}

TEST_F(Sweep, AWindowKeepsEachFirstEntryAndOnlyADenseOneIsReadAhead) {
  const LogPosition end{2 * kMiB};
  add(kMiB, 256 * kKiB, kKiB, 10, 10, end);
  add(3 * kMiB, 256 * kKiB, kKiB, 10, 10, LogPosition{kMiB});
  EXPECT_EQ(counts(), (std::vector<std::size_t>{4, 1}));
  EXPECT_FALSE(parts_.front().limited);
  EXPECT_EQ(plan().end, end);
  EXPECT_TRUE(plan().ahead.empty());
  for (int i = 1; i < 8; ++i) add(kMiB + i * kKiB, 256 * kKiB, kKiB, 10, 10, end);
  ASSERT_EQ(plan().ahead.size(), 1U);
  EXPECT_EQ(plan().ahead.front(), (Stretch{end, LogPosition{3 * kMiB}}));
  EXPECT_EQ(plan(LogPosition{2 * kMiB + kKiB}).ahead.front().bytes(), kKiB);
}

}  // namespace
}  // namespace braid::storage::sweep_plan_test

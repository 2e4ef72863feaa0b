#include "storage/env/verified_ranges.h"

#include <gtest/gtest.h>

#include "storage/env/mapping_limits.h"

namespace braid::storage::verified_ranges_test {
namespace {

TEST(VerifiedRanges, MergesRangesThatTouchAndKeepsKeysApart) {
  VerifiedRanges ranges;
  ranges.add(1, 10, 20);
  ranges.add(1, 30, 40);
  ranges.add(2, 20, 30);
  EXPECT_EQ(ranges.end_of(1, 9), 9);
  EXPECT_EQ(ranges.end_of(1, 10), 20);
  EXPECT_EQ(ranges.end_of(1, 25), 25);
  EXPECT_EQ(ranges.end_of(2, 15), 15);
  ranges.add(1, 20, 30);
  EXPECT_EQ(ranges.end_of(1, 10), 40);
  ranges.clear();
  EXPECT_EQ(ranges.end_of(1, 10), 10);
}

TEST(VerifiedRanges, WhenFullOnlyExtendsKnownRanges) {
  VerifiedRanges ranges;
  for (std::uint64_t key = 0; key <= kVerifiedRangesMax; ++key) ranges.add(key, 0, 1);
  EXPECT_EQ(ranges.end_of(kVerifiedRangesMax, 0), 0);
  ranges.add(0, 1, 2);
  EXPECT_EQ(ranges.end_of(0, 0), 2);
}

}  // namespace
}  // namespace braid::storage::verified_ranges_test

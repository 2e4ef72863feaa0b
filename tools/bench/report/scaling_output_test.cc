#include "tools/bench/report/scaling_output.h"

#include <gtest/gtest.h>

namespace braid::bench::scaling_output_test {

constexpr DiskLimits kCloudVolume{3000, 125};

TEST(OneTopicRates, ReadingOnlyTheShortGapsBeatsBothExtremes) {
  const OneTopicRates rates = one_topic_rates(1024, 0.05, kCloudVolume);
  EXPECT_NEAR(rates.separate, 2.93, 0.01);
  EXPECT_DOUBLE_EQ(rates.whole_range, 6.25);
  // With gaps of up to 29 runs, 0.95^30 of the operations remain, and 9.5 bytes are read per byte.
  EXPECT_NEAR(rates.limit, 13.2, 0.3);
}

TEST(OneTopicRates, TheBandwidthLimitsLargeRunsAndTheOnlyTopic) {
  EXPECT_DOUBLE_EQ(one_topic_rates(1 << 20, 0.05, kCloudVolume).limit, 125);
  EXPECT_DOUBLE_EQ(one_topic_rates(1024, 1, kCloudVolume).limit, 125);
}

TEST(OneTopicRates, ARareTopicTakesAboutOneOperationPerRun) {
  EXPECT_NEAR(one_topic_rates(1024, 0.0001, kCloudVolume).limit, 3.2, 0.1);
}

}  // namespace braid::bench::scaling_output_test

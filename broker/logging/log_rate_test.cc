#include "broker/logging/log_rate.h"

#include <gtest/gtest.h>

#include "broker/limits.h"

namespace braid::broker::log_rate_test {
namespace {

TEST(LogRate, AdmitsABurstAndThenALineASecondThatCountsTheOthers) {
  LogRate rate;
  protocol::Instant now = protocol::Instant{} + std::chrono::hours(1);
  for (std::int64_t i = 0; i < kLogBurstLines; ++i) EXPECT_EQ(rate.admit(now), 0);
  for (int i = 0; i < 5; ++i) EXPECT_EQ(rate.admit(now), std::nullopt);
  now += std::chrono::milliseconds(1500);
  EXPECT_EQ(rate.admit(now), 5);
  EXPECT_EQ(rate.admit(now), std::nullopt);
  now += std::chrono::hours(1);
  EXPECT_EQ(rate.admit(now), 1);
  for (std::int64_t i = 1; i < kLogBurstLines; ++i) EXPECT_EQ(rate.admit(now), 0);
  EXPECT_EQ(rate.admit(now), std::nullopt) << "silence saves up one burst, not more";
}

TEST(LogRate, TellsOfTheLastThatWereLeftOutWithoutAnother) {
  LogRate rate;
  protocol::Instant now = protocol::Instant{} + std::chrono::hours(1);
  for (std::int64_t i = 0; i < kLogBurstLines + 3; ++i) rate.admit(now);
  EXPECT_EQ(rate.admit_left_out(now), 0) << "the burst is used up";
  now += std::chrono::seconds(1);
  EXPECT_EQ(rate.admit_left_out(now), 3);
  EXPECT_EQ(rate.admit(now), std::nullopt) << "that was a line too";
  EXPECT_EQ(rate.left_out(), 1);
  EXPECT_EQ(rate.take_left_out(), 1) << "at the end it does not wait";
  EXPECT_EQ(rate.left_out(), 0);
}

}  // namespace
}  // namespace braid::broker::log_rate_test

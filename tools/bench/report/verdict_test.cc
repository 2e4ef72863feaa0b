#include "tools/bench/report/verdict.h"

#include <gtest/gtest.h>

namespace braid::bench::verdict_test {

Cells cells(std::vector<double> commitlog, std::vector<double> partition) {
  return {Cell{.samples = std::move(commitlog)}, Cell{.samples = std::move(partition)}, Cell{}};
}

std::string rate_verdict(const Cells& rates) { return judge(metric_of("bulk_rate"), rates, kLayouts).text(); }

TEST(Verdict, FollowsTheDirectionOfTheMetric) {
  const Cells values = cells({90, 29, 30}, {9, 10, 11});
  EXPECT_EQ(rate_verdict(values), "commitlog 3.0×");
  EXPECT_EQ(judge(metric_of("restart_time"), values, kLayouts).text(), "partition 3.0×");
}

TEST(Verdict, CallsNoiseATie) {
  EXPECT_EQ(rate_verdict(cells({11, 30, 31}, {9, 10, 12})), "tie") << "the ranges overlap";
  EXPECT_EQ(rate_verdict(cells({109, 109, 109}, {100, 100, 100})), "tie");
  EXPECT_EQ(rate_verdict(cells({140, 140, 140}, {100, 100, 100})), "commitlog 1.4×");
  EXPECT_EQ(rate_verdict(cells({140, 140, 140}, {100})), "tie") << "one round shows no noise";
}

TEST(Verdict, NeedsOnlyOneRoundOfAnExactSize) {
  for (const std::string_view id : {"like_disk", "index_size"}) {
    EXPECT_EQ(judge(metric_of(id), cells({140}, {100}), kLayouts).text(), "partition 1.4×") << id;
    EXPECT_EQ(judge(metric_of(id), cells({109}, {100}), kLayouts).text(), "tie") << id;
  }
}

TEST(Verdict, HasNoFactorAgainstZero) {
  EXPECT_EQ(rate_verdict(cells({0}, {5})), "partition");
  EXPECT_EQ(rate_verdict(cells({0}, {0})), "tie");
}

TEST(Verdict, IgnoresTheEarlierRoundsOfAFailedCell) {
  Cells values = cells({50, 50}, {1, 1, 1});
  values[kCommitLogColumn].error = "verification failed";
  EXPECT_EQ(rate_verdict(values), "-");
}

TEST(Verdict, GivesAMarkedCellNoWinner) {
  Cells values = cells({50, 50, 50}, {1, 1, 1});
  values[kPartitionColumn].mark = kTooSmall;
  EXPECT_EQ(rate_verdict(values), "too small");
  EXPECT_EQ(summarise(metric_of("bulk_rate"), {{1024, values}}, kLayouts), "too small at 1,024 partitions");
}

TEST(Verdict, SummaryNamesLossesFirst) {
  const Series series{{1, cells({1}, {1})},
                      {16, cells({2}, {1})},
                      {48, cells({1}, {4})},
                      {1024, cells({1500}, {1})},
                      {10'000, cells({1}, {})}};
  EXPECT_EQ(summarise(metric_of("bulk_rate"), series, kLayouts),
            "partition wins by 4.0× at 48 partitions; commitlog wins by 2.0× to 1,500× at 16 and 1,024 partitions; tie "
            "at 1 partition; not measured at 10,000 partitions");
}

}  // namespace braid::bench::verdict_test

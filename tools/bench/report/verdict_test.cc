#include "tools/bench/report/verdict.h"

#include <gtest/gtest.h>

namespace braid::bench::verdict_test {

Cells cells(std::vector<double> commitlog, std::vector<double> partition) {
  return {Cell{.samples = std::move(commitlog)}, Cell{.samples = std::move(partition)}, Cell{}};
}

std::string rate_verdict(const Cells& rates) { return judge(metric_of("bulk_rate"), rates, kLayouts).text(); }

TEST(Verdict, FollowsTheDirectionOfTheMetric) {
  const Cells values = cells({90, 29, 33}, {9, 10, 11});
  EXPECT_EQ(rate_verdict(values), "hybrid 3.3×");
  EXPECT_EQ(judge(metric_of("restart_time"), values, kLayouts).text(), "log per partition 3.3×");
}

TEST(Verdict, HasTheFactorOfTheCellsThatAreShown) {
  EXPECT_EQ(rate_verdict(cells({30'000, 40'000, 60'000}, {10'000, 16'000, 20'000})), "hybrid 2.5×");
  EXPECT_EQ(rate_verdict(cells({10'490}, {1050.1})), "hybrid 9.1×") << "10,000 and 1,100";
}

TEST(Verdict, NeverGoesAgainstTheMedians) {
  Cells values = cells({130, 130, 20, 20, 20}, {100, 100, 100, 100, 100});
  values[kHybridColumn].marked_rounds = {2, 3, 4};
  EXPECT_EQ(rate_verdict(values), "tie");
}

TEST(Verdict, NeedsTwiceTheCountOnABusyMachine) {
  for (const auto& [fsyncs, verdict] : {std::pair(0.19, "tie"), std::pair(1.0, "hybrid 10.0×")}) {
    Cells values = cells({0.1}, {fsyncs});
    values[kPartitionColumn].was_busy = true;
    EXPECT_EQ(judge(metric_of("fsyncs_per_ack"), values, kLayouts).text(), verdict);
  }
}

TEST(Verdict, KnowsThatTheBytesWrittenDependOnTheLoad) {
  for (const std::string_view id : {"site_write_amplification", "durable_write_amplification", "durable_rate"})
    EXPECT_TRUE(depends_on_load(metric_of(id))) << id;
  for (const std::string_view id : {"retention_write_amplification", "create_files", "index_size"})
    EXPECT_FALSE(depends_on_load(metric_of(id))) << id;
}

TEST(Ranking, NamesTheBestLayoutsAndTheirLeadOverTheNext) {
  struct Case {
    std::string_view metric;
    double shared_log, partition, hybrid;
    std::string_view text;
  };
  for (const Case& each :
       {Case{"bulk_rate", 94, 270, 530, "hybrid 2.0×"}, Case{"bulk_rate", 530, 270, 94, "shared log 2.0×"},
        Case{"restart_time", 270, 94, 530, "log per partition 2.9×"},
        Case{"bulk_rate", 40'000, 16'000, 39'000, "shared log and hybrid tie, 2.5×"},
        Case{"bulk_rate", 100, 140, 190, "log per partition and hybrid tie, 1.9×"},
        Case{"bulk_rate", 100, 110, 120, "all three tie"},
        Case{"create_files", 0, 5000, 0, "shared log and hybrid tie"},
        Case{"like_disk", 100, 200, 100, "shared log and hybrid tie, 50 % less disk"}}) {
    Cells values = cells({each.hybrid}, {each.partition});
    values[kSharedLogColumn].samples = {each.shared_log};
    values[kKafkaColumn].samples = {1e9};
    EXPECT_EQ(rank_layouts(metric_of(each.metric), values).text(), each.text);
  }
}

TEST(Verdict, OneLuckyRoundDoesNotMakeTheWorstCellAWinner) {
  Cells values = cells({530, 530, 530}, {270, 270, 270});
  values[kSharedLogColumn].samples = {94, 94, 500};
  EXPECT_EQ(rank_layouts(metric_of("bulk_rate"), values).text(), "hybrid 2.0×");
}

TEST(Verdict, CallsNoiseATie) {
  EXPECT_EQ(rate_verdict(cells({9, 30, 31}, {9, 10, 12})), "tie") << "one round has no lead";
  EXPECT_EQ(rate_verdict(cells({109, 109, 109}, {100, 100, 100})), "tie");
  EXPECT_EQ(rate_verdict(cells({140, 140, 140}, {100, 100, 100})), "hybrid 1.4×");
  EXPECT_EQ(rate_verdict(cells({140, 140, 140}, {100})), "tie") << "one round shows no noise";
}

TEST(Verdict, NeedsASmallerLeadOfACountThanOfASpeed) {
  EXPECT_EQ(judge(metric_of("site_write_amplification"), cells({3}, {4.2}), kLayouts).text(), "hybrid 1.4×");
  EXPECT_EQ(judge(metric_of("site_write_amplification"), cells({3}, {3.6}), kLayouts).text(), "tie");
}

TEST(Verdict, RoundsToTwoDigits) {
  for (const auto& [value, text] : {std::pair(35'322.0, "35,000"), {99.7, "100"}, {0.03549, "0.035"}, {0.0, "0"}})
    EXPECT_EQ(rounded_text(value), text);
}

TEST(Verdict, ComparesNeighbouringRoundsWhileTheMachineDrifts) {
  EXPECT_EQ(rate_verdict(cells({1300, 130, 520}, {1000, 100, 400})), "hybrid 1.3×") << "the ranges overlap";
  EXPECT_EQ(rate_verdict(cells({200, 200, 900}, {100, 400, 100})), "tie") << "the medians differ twofold";
}

TEST(Verdict, LeavesOutMarkedRoundsIfTwoOthersRemain) {
  Cells values = cells({130, 20, 130}, {100, 100, 100});
  EXPECT_EQ(rate_verdict(values), "tie");
  values[kHybridColumn].marked_rounds = {1};
  EXPECT_EQ(rate_verdict(values), "hybrid 1.3×");

  for (const auto& [rate, verdict] : {std::pair(130.0, "tie"), std::pair(300.0, "hybrid 3.0×")}) {
    values = cells({rate, rate, rate}, {100, 100, 100});
    values[kPartitionColumn].marked_rounds = {0, 1};
    EXPECT_EQ(rate_verdict(values), verdict);
  }
}

TEST(Verdict, JudgesSizesByTheirShareOfTheDisk) {
  const auto verdict = [](std::string_view id, double commitlog, double partition) {
    return judge(metric_of(id), cells({commitlog}, {partition}), kLayouts).text();
  };
  EXPECT_EQ(verdict("index_size", 1.93, 0.0483), "tie");
  EXPECT_EQ(verdict("tiny_index_size", 506, 0.103), "log per partition, 83 % less disk");
  EXPECT_EQ(verdict("like_disk", 125, 100), "log per partition, 20 % less disk");
  EXPECT_EQ(verdict("retention_space", 109, 100), "tie");
  EXPECT_EQ(verdict("tiny_index_per_record", 20, 0.004), "log per partition") << "a part has no meaningful factor";
  EXPECT_EQ(summarise(metric_of("like_disk"), {{48, cells({100}, {200})}}, kLayouts),
            "hybrid needs 50 % less disk at 48 partitions");
}

TEST(Verdict, KnowsWhichMetricsNeedAClock) {
  for (const std::string_view id : {"durable_rate", "durable_p99", "durable_cpu", "warm_cpu", "restart_time"})
    EXPECT_EQ(scale_of(metric_of(id)), Scale::kTimed) << id;
  for (const std::string_view id : {"fsyncs_per_ack", "cold_one_disk_reads", "create_files", "lagging_disk_reads"})
    EXPECT_EQ(scale_of(metric_of(id)), Scale::kCount) << id;
}

TEST(Verdict, HasNoFactorAgainstZero) {
  EXPECT_EQ(rate_verdict(cells({0}, {5})), "log per partition");
  EXPECT_EQ(rate_verdict(cells({0}, {0})), "tie");
}

TEST(Verdict, IgnoresTheEarlierRoundsOfAFailedCell) {
  Cells values = cells({50, 50}, {1, 1, 1});
  values[kHybridColumn].error = "verification failed";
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
  EXPECT_EQ(
      summarise(metric_of("bulk_rate"), series, kLayouts),
      "log per partition wins by 4.0× at 48 partitions; hybrid wins by 2.0× to 1,500× at 16 and 1,024 partitions; tie "
      "at 1 partition; not measured at 10,000 partitions");
}

}  // namespace braid::bench::verdict_test

#include "tools/bench/report/recommendation.h"

#include <gtest/gtest.h>

#include "tools/bench/report/comparison_output.h"

namespace braid::bench::recommendation_test {

Cells row(double commitlog, double partition, double kafka = 0) {
  Cells cells{Cell{.samples = {commitlog}}, Cell{.samples = {partition}}, Cell{}};
  if (kafka > 0) cells[kKafkaColumn].samples = {kafka};
  return cells;
}

Results typical_results() {
  Results results;
  results.brokers.resize(3);
  results.series = {
      {"durable_rate", {{1, row(100, 110, 10)}, {48, row(300, 100, 50)}, {1024, row(400, 100, 50)}}},
      {"fsyncs_per_ack", {{48, row(0.05, 1)}}},
      {"cold_one_rate", {{48, row(100, 200, 210)}, {1024, row(50, 200, 400)}}},
      {"create_time", {{48, row(1, 8)}}},
      {"tiny_index_size", {{48, row(500, 0.1)}}},
      {"compact_index_size", {{48, row(0.8, 0.1)}}},
  };
  return results;
}

std::string said(const Results& results, std::string_view topic) {
  for (const auto& statement : recommend(results).statements)
    if (statement.topic == topic) return statement.text;
  return "";
}

std::vector<std::string> settings_of(const Results& results) {
  std::vector<std::string> settings;
  for (const auto& each : recommend(results).settings) settings.push_back(each.setting);
  return settings;
}

TEST(Recommendation, NamesTheLayoutTheCrossoverTheLossesTheCostAndTheSettings) {
  const Results results = typical_results();
  EXPECT_EQ(said(results, "choice"),
            "On this machine, use commitlog for writes that wait for an fsync from 48 partitions. At 48 partitions it "
            "measures 300 against 100 acks/s (fsyncs per acknowledgement: 0.05 against 1).");
  EXPECT_EQ(said(results, "crossover"), "The crossover lies between 1 and 48 partitions: at 1, the layouts tie.");
  EXPECT_EQ(said(results, "commitlog"), "commitlog is also better for topic creation (8.0× at 48 partitions).");
  EXPECT_EQ(said(results, "partition"),
            "partition is better for replaying single partitions from the disk (2.0× to 4.0× from 48 partitions).");
  EXPECT_EQ(said(results, "cost"),
            "The price of commitlog is a larger index for tiny compressed records (500 against 0.1 % of data).");
  EXPECT_EQ(settings_of(results), (std::vector<std::string>{"storage.layout=commitlog", "consumequeue.format=compact",
                                                            "commitlog.relocate.after.ms=3600000"}));
  EXPECT_TRUE(comparison_text(results).starts_with("Recommendation\n  On this machine, use commitlog"));
}

TEST(Recommendation, CreditsTheImplementationOnlyWithPartitionAgainstKafka) {
  EXPECT_TRUE(
      said(typical_results(), "implementation")
          .ends_with("Kafka is better for replaying single partitions from the disk (2.0× at 1,024 partitions). "
                     "Braid is better for writes that wait for an fsync (2.0× to 11.0× from 1 partition)."));
}

TEST(Recommendation, FollowsTheFiguresWhenSeparateLogsWin) {
  Results results = typical_results();
  results.series["durable_rate"] = {{1, row(100, 200)}, {48, row(100, 100)}};
  EXPECT_EQ(recommend(results).layout, "partition");
  EXPECT_EQ(said(results, "crossover"), "The crossover lies between 1 and 48 partitions: at 48, the layouts tie.");
  EXPECT_EQ(settings_of(results), std::vector<std::string>{"storage.layout=partition"});
}

TEST(Recommendation, IgnoresMarkedCells) {
  Results results;
  results.series["durable_rate"] = {{48, row(300, 100)}};
  results.series["durable_rate"][48][kPartitionColumn].mark = kBusyMachine;
  EXPECT_EQ(recommend(results).layout, "");
  EXPECT_EQ(said(results, "limits"), "Results that were left out: 1 marked \"busy machine\".");
  results.series["durable_rate"][1] = row(100, 101);
  EXPECT_EQ(recommend(results).layout, "either");
  EXPECT_TRUE(settings_of(results).empty());
}

TEST(Recommendation, LetsNoLesserResultDecideIfTheMainOneHasNoVerdict) {
  Results results;
  results.series = {{"durable_rate", {{48, row(300, 100)}}}, {"create_time", {{48, row(1, 8)}}}};
  results.series["durable_rate"][48][kPartitionColumn].mark = kBusyMachine;
  EXPECT_EQ(recommend(results).layout, "");
  EXPECT_EQ(said(results, "choice"),
            "No layout is recommended, because the deciding result, \"Durable writes\", has no verdict.");
  EXPECT_EQ(said(results, "commitlog"), "commitlog is better for topic creation (8.0× at 48 partitions).");
  EXPECT_TRUE(settings_of(results).empty());
}

TEST(Recommendation, ClaimsNothingForPartitionCountsWithoutAResult) {
  Results results = typical_results();
  results.series["durable_rate"][10'000][kPartitionColumn].error = "the --time-limit was reached";
  EXPECT_TRUE(said(results, "choice")
                  .starts_with("On this machine, use commitlog for writes that wait for an fsync at 48 and 1,024 "));
  EXPECT_EQ(said(results, "limits"), "Results that were left out: 1 that failed or did not run.");
}

TEST(Recommendation, AnswersWhichLayoutAndHowMuchDiskForSampledTraffic) {
  Results results;
  results.simulated_disk = storage::find_disk_model("hdd");
  results.traffic = TrafficSummary{.topics = {{.name = "clicks", .batch_bytes = 1000, .records_per_batch = 100},
                                              {.name = "images", .batch_bytes = 100'000, .records_per_batch = 10}},
                                   .stored_bytes = 10.0 * (1 << 30)};
  results.series = {{"like_rate", {{60, row(90, 30)}}}, {"like_disk", {{60, row(12'288, 10'240)}}}};
  EXPECT_TRUE(said(results, "choice").starts_with("For this traffic on a simulated hdd disk, use commitlog"));
  EXPECT_EQ(
      said(results, "disk"),
      "One replica of the 10 GiB that the source retains needs about 12 GiB on commitlog and 10 GiB on partition.");
  EXPECT_EQ(recommend(results).settings.back().reason, "on clicks, where the default index exceeds 10 % of the data");

  results.traffic->topics[1].configs["cleanup.policy"] = "compact";
  results.traffic->topics[1].stored_bytes = 4.0 * (1 << 30);
  EXPECT_TRUE(said(results, "disk")
                  .ends_with(" Compacted topics account for 4 GiB of the source's size, which is estimated from their "
                             "offsets and can be far too high."));
}

}  // namespace braid::bench::recommendation_test

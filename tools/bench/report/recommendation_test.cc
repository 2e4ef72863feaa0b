#include "tools/bench/report/recommendation.h"

#include <gtest/gtest.h>

#include "tools/bench/report/comparison_output.h"
#include "tools/bench/report/queue_format.h"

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
      {"index_size", {{48, row(1.9, 0.05)}}},
      {"defaults_rate", {{48, row(300, 100, 200)}}},
      {"cold_one_disk_reads", {{48, row(64, 2)}}},
  };
  return results;
}

std::string said(const Results& results, std::string_view topic) {
  for (const auto& statement : recommend(results).statements)
    if (statement.topic == topic) return statement.text;
  return "";
}

/// Also checks that it is one sentence with at most three numbers.
std::string headline(const Results& results) {
  const std::string text = said(results, "choice");
  int numbers = 0;
  for (std::size_t i = 1; i < text.size(); ++i)
    if (text[i - 1] == ' ' && text[i] >= '0' && text[i] <= '9') ++numbers;
  EXPECT_LE(numbers, 3) << text;
  EXPECT_TRUE(text.ends_with('.') && text.find(". ") == std::string::npos) << text;
  return text;
}

void mark_busy(Results& results, std::string_view id) {
  for (auto& [partitions, cells] : results.series.at(id)) cells[kPartitionColumn].mark = kBusyMachine;
}

std::vector<std::string> settings_of(const Results& results) {
  std::vector<std::string> settings;
  for (const auto& each : recommend(results).settings) settings.push_back(each.setting);
  return settings;
}

TEST(Recommendation, NamesTheLayoutTheCrossoverTheLossesTheCostAndTheSettings) {
  const Results results = typical_results();
  EXPECT_EQ(headline(results),
            "On this machine, use commitlog: from 48 partitions it is 3.0× to 4.0× better for writes that wait for an "
            "fsync.");
  EXPECT_EQ(said(results, "crossover"), "The crossover lies between 1 and 48 partitions: at 1, the layouts tie.");
  EXPECT_EQ(said(results, "partition"),
            "partition is better for replaying single partitions from the disk (2.0× to 4.0×).");
  EXPECT_EQ(said(results, "cost"), "partition needs 83 % less disk for tiny compressed records.");
  EXPECT_EQ(said(results, "defaults"),
            "With default durability, Braid acknowledges 300 small writes per second after an fsync, and Kafka 200 "
            "without one.");
  EXPECT_EQ(recommend(results).statements.size(), 7U);
  EXPECT_EQ(settings_of(results), (std::vector<std::string>{"storage.layout=commitlog", "consumequeue.format=compact",
                                                            "commitlog.relocate.after.ms=3600000"}));
  EXPECT_TRUE(comparison_text(results).ends_with("on topics with large batches that are replayed from the disk.\n"));
}

TEST(Recommendation, WeighsTheWholeSiteFirstAndNamesTheLargestLoss) {
  Results results = typical_results();
  results.disk_model = "3,000 IOPS";
  results.series["site_p99"] = {{120, row(10, 250)}};
  results.series["lagging_rate"] = {{120, row(10, 100)}, {2400, row(10, 20)}};
  EXPECT_EQ(headline(results),
            "On the modelled disk, use commitlog: it leads in the site workload overall, and at 120 partitions it is "
            "25.0× better for steady write latency.");
  EXPECT_EQ(recommend(results).statements[1].text,
            "Its largest loss: at 120 partitions it is 10.0× worse for lagging consumers (10 against 100 MiB/s).");
  results.series["replay_rate"] = {{120, row(25, 100)}};
  EXPECT_EQ(recommend(results).layout, "partition");
  EXPECT_EQ(said(results, "loss"),
            "Its largest loss: at 120 partitions it is 25.0× worse for steady write latency (250 against 10 ms).");
}

TEST(Recommendation, CountsEachListedMarkAndEachSharedCountOnce) {
  Results results = typical_results();
  results.series["durable_p99"] = results.series["durable_rate"];
  for (const std::string_view id : {"durable_rate", "durable_p99", "cold_one_rate"}) mark_busy(results, id);
  results.series["durable_rate"][48][kKafkaColumn].mark = kBusyMachine;
  EXPECT_EQ(said(results, "limits"), "Runs that were left out: 6 marked \"busy machine\".");
  EXPECT_TRUE(said(results, "loss").ends_with("(64 against 2 reads/MiB)."));
  const std::string text = comparison_text(results);
  EXPECT_EQ(text.find("commitlog wins by 20.0×"), text.rfind("commitlog wins by 20.0×"));
}

TEST(Recommendation, CreditsTheImplementationOnlyWithPartitionAgainstKafka) {
  EXPECT_EQ(said(typical_results(), "implementation"),
            "With the same layout, Kafka is better for replaying single partitions from the disk (2.0×); Braid is "
            "better for writes that wait for an fsync (2.0× to 11.0×).");
}

TEST(Recommendation, KeepsItsItemsShortAndAsksForNoFormatThatTheDefaultChooses) {
  Results results = typical_results();
  for (const std::string_view id : {"bulk_rate", "tail_rate", "warm_rate"}) results.series[id] = {{48, row(1, 2)}};
  results.series["tiny_index_size"] = {{48, row(0.8, 0.1)}};
  EXPECT_EQ(said(results, "partition"), "partition is better for bulk writes (2.0×), tail reads (2.0×) and 2 more.");
  EXPECT_EQ(said(results, "cost"), "");
  EXPECT_EQ(settings_of(results).size(), 2U);
}

TEST(Recommendation, OnABusyMachineSaysWhatToDoAndJudgesTheCounts) {
  Results results = typical_results();
  mark_busy(results, "durable_rate");
  mark_busy(results, "cold_one_rate");
  EXPECT_EQ(headline(results),
            "The machine was busy, so stop other programs and run again to compare speeds; the counts favour commitlog "
            "(fsyncs per acknowledgement: 0.05 against 1).");
  EXPECT_EQ(said(results, "partition"),
            "partition is better for replaying single partitions from the disk (disk reads per MiB: 2 against 64).");
  EXPECT_EQ(recommend(results).layout, "commitlog");
  EXPECT_TRUE(recommend(results).is_busy);
  EXPECT_NE(comparison_text(results).find("commitlog wins by 20.0× at 48 partitions"), std::string::npos);

  results.series["durable_rate"][1] = row(100, 101);
  EXPECT_TRUE(recommend(results).is_busy) << "one quiet tie does not make the layouts equal";
  results.series["durable_rate"][48] = row(300, 100);
  EXPECT_FALSE(recommend(results).is_busy);
  EXPECT_EQ(said(results, "limits"), "Runs that were left out: 3 marked \"busy machine\".");
}

TEST(Recommendation, FollowsTheFiguresWhenSeparateLogsWin) {
  Results results = typical_results();
  results.series["durable_rate"] = {{1, row(100, 200)}, {48, row(100, 100)}};
  EXPECT_EQ(recommend(results).layout, "partition");
  EXPECT_EQ(said(results, "crossover"), "The crossover lies between 1 and 48 partitions: at 48, the layouts tie.");
  EXPECT_EQ(settings_of(results), std::vector<std::string>{"storage.layout=partition"});
}

TEST(Recommendation, LetsNoLesserResultDecideIfTheMainOneHasNoVerdict) {
  Results results;
  results.series = {{"durable_rate", {{48, row(300, 100)}}}, {"create_time", {{48, row(1, 8)}}}};
  results.series["durable_rate"][48][kPartitionColumn].mark = kTooSmall;
  EXPECT_EQ(recommend(results).layout, "");
  EXPECT_TRUE(
      headline(results).starts_with("No layout is recommended, because the deciding result, \"Durable writes\""));
  EXPECT_EQ(said(results, "commitlog"), "commitlog is better for topic creation (8.0×).");
  EXPECT_TRUE(settings_of(results).empty());
}

TEST(Recommendation, ClaimsNothingForPartitionCountsWithoutAResult) {
  Results results = typical_results();
  results.series["durable_rate"][10'000][kPartitionColumn].error = "the --time-limit was reached";
  EXPECT_TRUE(headline(results).starts_with("On this machine, use commitlog: at 1,024 partitions it is 4.0× better"));
  EXPECT_EQ(said(results, "limits"), "Runs that were left out: 1 that failed or did not run.");
}

TEST(Recommendation, SaysWhenBothLayoutsHaveRoomToSpare) {
  Results results;
  results.traffic = TrafficSummary{.bytes_per_second = 1 << 20};
  results.series = {{"like_rate", {{60, row(90, 30)}}}};
  EXPECT_EQ(headline(results),
            "On this machine, both layouts carry this traffic with room to spare: the slower one writes 30.0× the "
            "source's average rate.");
  EXPECT_EQ(recommend(results).layout, "either");
  EXPECT_EQ(said(results, "commitlog"), "commitlog is better for writes that wait for an fsync (3.0×).");

  results.traffic->bytes_per_second *= 10;
  EXPECT_EQ(headline(results),
            "For this traffic on this machine, use commitlog: it is 3.0× better for writes that wait for an fsync.");
  mark_busy(results, "like_rate");
  EXPECT_FALSE(said(results, "load").ends_with("with room to spare."));
  results.traffic->bytes_per_second /= 10;
  EXPECT_TRUE(said(results, "load").ends_with("with room to spare."));
}

TEST(Recommendation, PredictsWhichQueuesTheDefaultFormatConverts) {
  TopicSummary topic{.partitions = 4, .stored_bytes = 1e8, .batch_bytes = 1000, .records_per_batch = 100};
  EXPECT_TRUE(becomes_compact(topic));
  topic.has_tags = true;
  EXPECT_FALSE(becomes_compact(topic));
  EXPECT_FALSE(becomes_compact(QueueShape{50'000, 100, 10})) << "below 1 MiB";
  EXPECT_FALSE(becomes_compact(QueueShape{1e6, 100, 100})) << "below a quarter of the data";
  EXPECT_FALSE(becomes_compact(QueueShape{1e6, 3, 30})) << "it would not halve";
}

TEST(Recommendation, AnswersWhichLayoutAndHowMuchDiskForSampledTraffic) {
  Results results;
  results.simulated_disk = storage::find_disk_model("hdd");
  results.traffic =
      TrafficSummary{.topics = {{.name = "clicks", .partitions = 1, .batch_bytes = 1000, .records_per_batch = 100},
                                {.name = "images", .partitions = 1, .batch_bytes = 100'000, .records_per_batch = 10}},
                     .stored_bytes = 10.0 * (1 << 30)};
  results.series = {{"like_rate", {{60, row(90, 30)}}}, {"like_disk", {{60, row(12'288, 10'240)}}}};
  EXPECT_TRUE(said(results, "choice").starts_with("For this traffic on a simulated hdd disk, use commitlog"));
  EXPECT_EQ(
      said(results, "disk"),
      "One replica of the 10 GiB that the source retains needs about 12 GiB on commitlog and 10 GiB on partition.");
  EXPECT_EQ(recommend(results).settings.back().reason,
            "on clicks, where the index exceeds 10 % of the data and auto does not convert it");

  results.traffic->topics[1].configs["cleanup.policy"] = "compact";
  results.traffic->topics[1].stored_bytes = 4.0 * (1 << 30);
  EXPECT_TRUE(said(results, "disk")
                  .ends_with(" Compacted topics account for 4 GiB of the source's size, which is estimated from their "
                             "offsets and can be far too high."));
}

}  // namespace braid::bench::recommendation_test

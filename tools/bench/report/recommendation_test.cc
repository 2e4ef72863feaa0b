#include "tools/bench/report/recommendation.h"

#include <gtest/gtest.h>

#include <algorithm>

#include "tools/bench/report/answer.h"
#include "tools/bench/report/comparison_output.h"
#include "tools/bench/report/queue_format.h"

namespace braid::bench::recommendation_test {

Cells row(double shared_log, double partition, double hybrid) {
  Cells cells;
  cells[kSharedLogColumn].samples = {shared_log};
  cells[kPartitionColumn].samples = {partition};
  cells[kHybridColumn].samples = {hybrid};
  return cells;
}

Results typical_results() {
  Results results;
  results.brokers.resize(3);
  results.series = {
      {"durable_rate", {{1, row(100, 100, 100)}, {48, row(36'000, 10'000, 35'000)}}},
      {"fsyncs_per_ack", {{48, row(1.0 / 28, 1, 1.0 / 28)}}},
      {"durable_write_amplification", {{48, row(2, 4.8, 2.5)}}},
      {"cold_topic_rate", {{120, row(7, 84, 100)}}},
      {"cold_topic_disk_reads", {{120, row(400, 10, 11)}}},
      {"cold_topic_read_amplification", {{120, row(4.8, 1.25, 1.1)}}},
      {"replay_rate", {{120, row(58, 65, 60)}}},
      {"replay_disk_reads", {{120, row(26, 7, 9)}}},
      {"site_write_amplification", {{120, row(1.875, 4.2, 3)}}},
      {"create_time", {{48, row(4, 35, 4)}, {1024, row(12, 324, 12)}}},
      {"create_files", {{1024, row(0, 5120, 0)}}},
  };
  return results;
}

Recommendation advice(const Results& results) { return recommend(results, answer_of(results)); }

std::string said(const Results& results, std::string_view topic) {
  for (const auto& statement : advice(results).statements)
    if (statement.topic == topic) return statement.text;
  return "";
}

std::vector<std::string> verdicts_of(const Results& results) {
  std::vector<std::string> texts;
  for (const AnswerRow& each : answer_of(results).rows) texts.push_back(each.verdict_text());
  return texts;
}

void mark(Results& results, std::string_view id, std::string_view kind, std::size_t column = kPartitionColumn) {
  for (auto& [partitions, cells] : results.series.at(id)) cells[column].mark = kind;
}

TEST(Answer, HasFiveQuestionsWithAWinnerACauseAndThePlaceOfTheHybrid) {
  const Results results = typical_results();
  EXPECT_EQ(verdicts_of(results),
            (std::vector<std::string>{"shared log and hybrid tie, 3.6×", "log per partition and hybrid tie, 14.3×",
                                      "all three tie", "shared log 1.6×", "shared log and hybrid tie, 26.7×"}));
  const std::vector<AnswerRow> rows = answer_of(results).rows;
  EXPECT_EQ(rows[0].cause,
            "The shared log needs 1 fsync for 28 writes, and the log per partition 1 fsync for each write: all "
            "partitions share one file.");
  EXPECT_EQ(rows[1].hybrid, "The hybrid ties with the log per partition.");
  EXPECT_TRUE(rows[2].cause.ends_with("That did not decide the speed here."));
  EXPECT_EQ(rows[3].hybrid, "The hybrid needs 3: it writes small batches twice.");
  EXPECT_EQ(rows[4].partitions, 1024);
}

TEST(Answer, NamesTheBestOfTheThreeAndExplainsTheFirstTwo) {
  Results results = typical_results();
  results.series["cold_topic_rate"] = {{120, row(94, 270, 530)}};
  const AnswerRow reading = answer_of(results).rows[1];
  EXPECT_EQ(reading.verdict_text(), "hybrid 2.0×");
  EXPECT_TRUE(reading.cause.starts_with("The shared log needs 400 disk reads per MiB, and the log per partition 10:"));
  EXPECT_EQ(reading.hybrid, "The hybrid is 2.0× better than the log per partition.");
  EXPECT_NE(comparison_json(results).find(R"("text":"hybrid 2.0×","winners":["commitlog"])"), std::string::npos);
  const std::string text = comparison_text(results, true);
  EXPECT_NE(text.find("hybrid 2.0×\n"), text.rfind("hybrid 2.0×\n")) << "the details have the same winner";
}

TEST(Answer, HasNoWinnerIfTheFiguresOfOneLayoutAreUnreliable) {
  Results results;
  results.series = {{"cold_topic_rate", {{120, row(94, 270, 530)}}},
                    {"site_write_amplification", {{120, row(2, 4, 3)}}}};
  for (const std::string_view id : {"cold_topic_rate", "site_write_amplification"})
    mark(results, id, kBusyMachine, kHybridColumn);
  EXPECT_EQ(verdicts_of(results), (std::vector<std::string>{"no verdict", "no verdict"}));
  EXPECT_TRUE(answer_of(results).rows[1].cause.starts_with("On a busy machine, batches grow"));
}

TEST(Answer, RanksTheOtherTwoIfTheLogPerPartitionWasLeftOut) {
  Results results = typical_results();
  for (auto& [id, series] : results.series)
    for (auto& [partitions, cells] : series) cells[kPartitionColumn] = {};
  EXPECT_EQ(verdicts_of(results)[1], "hybrid 14.3×");
}

TEST(Recommendation, SaysSoIfItsLayoutWinsNothing) {
  Results results;
  results.series = {{"durable_rate", {{48, row(200, 10, 100)}}}, {"cold_topic_rate", {{48, row(10, 200, 100)}}}};
  EXPECT_EQ(advice(results).column, kHybridColumn);
  EXPECT_TRUE(said(results, "loss").starts_with("It wins or ties none of the 2 questions"));
}

TEST(Answer, CalculatesTheCloudVolumeFromTheTighterOfItsTwoLimits) {
  const Results results = typical_results();
  const std::vector<AnswerRow> rows = answer_of(results).rows;
  EXPECT_EQ(rows[0].cloud[kPartitionColumn], 3000);
  EXPECT_EQ(rows[0].cloud[kSharedLogColumn], 64'000);
  EXPECT_EQ(rows[1].cloud[kSharedLogColumn], 7.5);
  EXPECT_EQ(rows[1].cloud[kPartitionColumn], 100);
  EXPECT_FALSE(rows[1].cloud[kKafkaColumn].has_value());
  EXPECT_NE(comparison_text(results, false).find("cloud volume, calculated"), std::string::npos);
}

TEST(Answer, OnABusyMachineRestsOnTheCountsThatAreTheBrokersOwn) {
  Results results = typical_results();
  mark(results, "durable_rate", kBusyMachine, kHybridColumn);
  for (const std::string_view id : {"cold_topic_rate", "replay_rate", "create_time"}) mark(results, id, kBusyMachine);
  for (const std::string_view id : {"cold_topic_disk_reads", "replay_disk_reads", "site_write_amplification"})
    mark(results, id, kOtherIo);
  EXPECT_EQ(verdicts_of(results),
            (std::vector<std::string>{"shared log and hybrid tie, fewer fsyncs",
                                      "log per partition and hybrid tie, fewer bytes", "no verdict", "no verdict",
                                      "shared log and hybrid tie, fewer files"}));
  EXPECT_EQ(answer_of(results).rows[0].hybrid, "The hybrid needs 1 fsync for 28 writes.");
  EXPECT_EQ(answer_of(results).rows[1].hybrid, "The hybrid needs 1.1.");
  EXPECT_FALSE(answer_of(results).rows[1].cloud[kPartitionColumn].has_value());
  EXPECT_TRUE(advice(results).is_busy);
  EXPECT_EQ(said(results, "choice"),
            "By the counts, since the machine was busy, use the hybrid: braid serve --layout hybrid");
  EXPECT_EQ(said(results, "loss"), "It is behind no other layout in the 3 questions with a verdict.");
}

TEST(Answer, SaysThatTheBytesOfANewCommitLogIncludeZeros) {
  Results results = typical_results();
  EXPECT_TRUE(answer_of(results).notes.back().starts_with("A new CommitLog"));
  results.read_seconds_min = 3;
  EXPECT_FALSE(answer_of(results).notes.back().starts_with("A new CommitLog"));
}

TEST(Answer, DoesNotConcludeATieFromEqualBytes) {
  Results results;
  results.series = {{"replay_rate", {{120, row(50, 60, 50)}}}, {"replay_read_amplification", {{120, row(1, 1, 1)}}}};
  mark(results, "replay_rate", kBusyMachine);
  EXPECT_EQ(verdicts_of(results), std::vector<std::string>{"no verdict"});
}

TEST(Answer, TakesTwoZerosForNoCountAtAll) {
  Results results;
  results.series = {{"site_write_amplification", {{120, row(0, 0, 0)}}}};
  EXPECT_EQ(verdicts_of(results), std::vector<std::string>{"no verdict"});
}

TEST(Answer, ComparesTheHybridIfTheSharedLogWasLeftOut) {
  Results results = typical_results();
  for (auto& [id, series] : results.series)
    for (auto& [partitions, cells] : series) cells[kSharedLogColumn] = {};
  EXPECT_EQ(verdicts_of(results).front(), "hybrid 3.5×");
  EXPECT_EQ(advice(results).layout, "commitlog");
}

TEST(Answer, EndsTheTerminalsTextAndLeavesRoomForTheProgress) {
  const std::string text = comparison_text(typical_results(), false);
  EXPECT_LE(std::ranges::count(text, '\n'), 30);
  EXPECT_LT(text.find("use the hybrid"), text.find("Durable writes (acks/s)"));
}

TEST(Recommendation, ChoosesTheDesignWhoseLargestLossIsTheSmallest) {
  Results results = typical_results();
  EXPECT_EQ(said(results, "choice"), "On this machine, use the hybrid: braid serve --layout hybrid");
  EXPECT_EQ(said(results, "loss"),
            "It wins or ties 4 of the 5 questions with a verdict, and has the smallest worst loss: 1.6× in \"Bytes "
            "written\".");

  results.series["cold_topic_rate"] = {{120, row(90, 84, 100)}};
  EXPECT_EQ(advice(results).column, kSharedLogColumn);
  EXPECT_EQ(advice(results).layout, "commitlog");
  EXPECT_EQ(advice(results).settings.back().setting, "storage.layout=shared-log");

  results.series = {{"custom_rate", {{48, row(100, 200, 100)}}}};
  EXPECT_TRUE(said(results, "choice").ends_with("--layout log-per-partition"));
  results.series = {{"custom_rate", {{48, row(100, 100, 100)}}}};
  EXPECT_EQ(advice(results).layout, "either");
}

TEST(Recommendation, RestsOnTheSpeedsIfOnlyKafkaMetABusyMachine) {
  Results results = typical_results();
  mark(results, "durable_rate", kBusyMachine, kKafkaColumn);
  EXPECT_TRUE(said(results, "choice").starts_with("On this machine"));
}

TEST(Recommendation, ClaimsNothingWithoutAVerdict) {
  Results results;
  EXPECT_TRUE(said(results, "choice").starts_with("No layout is recommended"));
  results.series = {{"durable_rate", {{48, row(300, 100, 300)}}}};
  for (const std::string_view kind : {kBusyMachine, kTooSmall}) {
    mark(results, "durable_rate", kind);
    EXPECT_EQ(advice(results).layout, "");
    EXPECT_EQ(advice(results).statements.size(), 1U);
    EXPECT_TRUE(said(results, "choice").starts_with("No layout is recommended, because no question has a verdict"));
    EXPECT_TRUE(advice(results).settings.empty());
  }
}

TEST(Recommendation, NamesTheQuestionsThatItLeavesOut) {
  Results results = typical_results();
  results.series["cold_topic_rate"][120][kHybridColumn].error = "it crashed";
  results.series.erase("cold_topic_disk_reads");
  results.series.erase("cold_topic_read_amplification");
  EXPECT_EQ(said(results, "loss"), "It is behind no other layout in the 4 questions with a verdict.");
  EXPECT_EQ(said(results, "limits"), "This leaves out \"Reading one topic\", where a layout has no verdict.");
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

TEST(Recommendation, AnswersWhichDesignAndHowMuchDiskForSampledTraffic) {
  Results results;
  results.simulated_disk = storage::find_disk_model("hdd");
  results.traffic =
      TrafficSummary{.topics = {{.name = "clicks", .partitions = 1, .batch_bytes = 1000, .records_per_batch = 100},
                                {.name = "images", .partitions = 1, .batch_bytes = 100'000, .records_per_batch = 10}},
                     .stored_bytes = 10.0 * (1 << 30)};
  results.traffic->bytes_per_second = 1 << 20;
  results.series = {{"like_rate", {{60, row(90, 30, 90)}}}, {"like_disk", {{60, row(12'288, 10'240, 12'288)}}}};
  EXPECT_TRUE(said(results, "choice").starts_with("On a simulated hdd disk, use the hybrid"));
  EXPECT_EQ(said(results, "disk"),
            "One replica of the 10 GiB that the source retains needs about 12 GiB with the hybrid and 10 GiB with the "
            "log per partition.");
  EXPECT_TRUE(said(results, "load").ends_with("The slowest layout writes 30.0× that."));
  EXPECT_EQ(advice(results).settings.back().reason,
            "on clicks, where the index exceeds 10 % of the data and auto does not convert it");

  results.traffic->topics[1].configs["cleanup.policy"] = "compact";
  results.traffic->topics[1].stored_bytes = 4.0 * (1 << 30);
  EXPECT_TRUE(said(results, "disk")
                  .ends_with(" Compacted topics account for 4 GiB of the source's size, which is estimated from their "
                             "offsets and can be far too high."));
}

}  // namespace braid::bench::recommendation_test

// The text of a page that was gathered at made-up times: what is told of the last minutes.
#include "broker/http/metrics_page.h"

#include <gtest/gtest.h>

#include <chrono>
#include <string>

namespace braid::broker::metrics_page_test {
namespace {

using protocol::Instant;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr Instant kStart{std::chrono::hours(1)};

/// Of the metric with this name, and its labels if it has some; -1: it is not there.
double value_of(const MetricsSnapshot& snapshot, const GrowingFigures& before, const std::string& metric) {
  MetricFamilies families = metrics_page(snapshot, before, {});
  std::string page = "\n";
  for (std::string part = families.next_part(); !part.empty(); part = families.next_part()) page += part;
  const std::size_t at = page.find("\n" + metric + " ");
  if (at == std::string::npos) return -1;
  const std::size_t begin = at + metric.size() + 2;
  return std::stod(page.substr(begin));
}

TEST(GrowthWindow, ComparesWithOneToTwoMinutesAgo) {
  GrowthWindow window;
  const auto seconds_back = [&](int at) {
    const GrowingFigures now{.at = kStart + seconds(at)};
    return std::chrono::duration_cast<seconds>(now.at - window.before(now).at).count();
  };
  EXPECT_EQ(seconds_back(0), 0);
  EXPECT_EQ(seconds_back(15), 15);
  EXPECT_EQ(seconds_back(59), 59);
  for (int at = 60; at < 600; at += 15) {
    const auto back = seconds_back(at);
    EXPECT_GE(back, 60) << at;
    EXPECT_LE(back, 120) << at;
  }
  EXPECT_EQ(seconds_back(6000), 6000 - 540) << "nobody asked in between";
}

TEST(MetricsPage, TellsWhatTheLoopsHadLeftOfTheirTime) {
  const std::string idle = "kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent";
  MetricsSnapshot snapshot;
  snapshot.loops.resize(2);
  snapshot.growing = {.at = kStart + seconds(10), .loops_ran = seconds(105)};
  EXPECT_DOUBLE_EQ(value_of(snapshot, {.at = kStart, .loops_ran = seconds(100)}, idle), 0.75);
  EXPECT_DOUBLE_EQ(value_of(snapshot, {.at = kStart, .loops_ran = seconds(50)}, idle), 0);
  EXPECT_DOUBLE_EQ(value_of(snapshot, snapshot.growing, idle), 1) << "the first page";
}

TEST(MetricsPage, TellsTheTimesOfTheLastSyncsAndNotOfEarlierOnes) {
  const auto quantile = [](const char* label) {
    return std::string("kafka_log_logflushstats_logflushrateandtimems{quantile=\"") + label + "\"}";
  };
  storage::DurationHistogram syncs(storage::kDurationFirstEndUs);
  for (int i = 0; i < 1000; ++i) syncs.count(5'000'000);
  const GrowingFigures before{.at = kStart, .syncs_us = syncs.counts()};
  for (int i = 0; i < 90; ++i) syncs.count(1000);
  for (int i = 0; i < 10; ++i) syncs.count(30'000);
  MetricsSnapshot snapshot;
  snapshot.growing = {.at = kStart + seconds(10), .syncs_us = syncs.counts()};
  EXPECT_DOUBLE_EQ(value_of(snapshot, before, quantile("0.50")), 1.024);
  EXPECT_DOUBLE_EQ(value_of(snapshot, before, quantile("0.75")), 1.024);
  EXPECT_DOUBLE_EQ(value_of(snapshot, before, quantile("0.95")), 32.768);
  EXPECT_DOUBLE_EQ(value_of(snapshot, before, quantile("0.999")), 32.768);
  EXPECT_DOUBLE_EQ(value_of(snapshot, snapshot.growing, quantile("0.99")), 0);
  EXPECT_DOUBLE_EQ(value_of(snapshot, before, "kafka_log_logflushstats_logflushrateandtimems_count"), 1100);
  EXPECT_DOUBLE_EQ(value_of(snapshot, before, "kafka_server_raftmetrics_commit_latency_avg"), 3.9);
}

TEST(MetricsPage, TellsHowOftenTheMetadataChange) {
  MetricsSnapshot snapshot;
  snapshot.growing = {.at = kStart + seconds(10), .metadata_end = 150};
  const GrowingFigures before{.at = kStart, .metadata_end = 100};
  EXPECT_DOUBLE_EQ(value_of(snapshot, before, "kafka_server_raftmetrics_append_records_rate"), 5);
  EXPECT_DOUBLE_EQ(value_of(snapshot, snapshot.growing, "kafka_server_raftmetrics_append_records_rate"), 0);
  EXPECT_DOUBLE_EQ(value_of(snapshot, before, "kafka_server_raftmetrics_current_state{current_state=\"leader\"}"), 1);
}

TEST(MetricsPage, CountsAsDeadWhatNoPartitionHas) {
  MetricsSnapshot snapshot;
  snapshot.layout = "commitlog";
  snapshot.footprint = {.bytes = 1000, .checkpoint = storage::LogPosition{400}, .read_bytes = 300, .asked_bytes = 200};
  snapshot.partition_bytes = 700;
  snapshot.log.appended = storage::LogPosition{1500};
  const auto value = [&](const std::string& name) { return value_of(snapshot, {}, name + "{layout=\"commitlog\"}"); };
  EXPECT_DOUBLE_EQ(value("braid_commitlog_dead_bytes"), 300);
  EXPECT_DOUBLE_EQ(value("braid_commitlog_checkpoint_behind_bytes"), 1100);
  EXPECT_DOUBLE_EQ(value("braid_storage_read_amplification"), 1.5);
}

}  // namespace
}  // namespace braid::broker::metrics_page_test

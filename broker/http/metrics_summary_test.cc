// Compares detail=summary with the default page of the same broker, by the alert rules that are shipped.
#include "broker/http/metrics_summary.h"

#include <gtest/gtest.h>
#include <re2/re2.h>

#include <deque>
#include <map>
#include <set>
#include <sstream>
#include <string>
#include <vector>

#include "broker/http/limits.h"
#include "broker/http/metrics_page.h"
#include "broker/mirror/status/mirror_report.h"
#include "broker/tiering/service/tiering_status.h"
#include "protocol/testing/document_example.h"

namespace braid::broker::metrics_summary_test {
namespace {

/// The metrics in the alert rules, each with the number that the next `>` or `==` after it compares with.
std::multimap<std::string, std::int64_t> alert_thresholds() {
  std::string rules;
  for (const std::string& line : protocol::source_lines("packaging/kubernetes/chart/monitoring/alerts.yml"))
    rules += line;
  std::multimap<std::string, std::int64_t> thresholds;
  re2::StringPiece rest(rules);
  const RE2 selector(R"((\w+)\{job="braid")");
  const RE2 comparison(R"((?:>|==|!=) (\d+))");
  for (std::string metric; RE2::FindAndConsume(&rest, selector, &metric);) {
    std::int64_t threshold = 0;
    EXPECT_TRUE(RE2::PartialMatch(rest, comparison, &threshold)) << metric;
    thresholds.emplace(metric, threshold);
  }
  return thresholds;
}

/// A broker with every feature, whose topics each have a group and a share group of the same name.
class Site {
 public:
  /// `value` is that of everything that an alert looks at, in the unit of its metric.
  void add(const std::string& topic, std::int64_t value, LagSum lag, float traffic = 0) {
    const std::string& name = names_.emplace_back(topic);
    const TopicCounters counters{
        .bytes_in = 1, .remote_fetch_requests = 1, .remote_fetch_errors = static_cast<std::uint64_t>(value)};
    snapshot_.topics.push_back({name, 1, counters, traffic, value > 0});
    snapshot_.group_topics.push_back({snapshot_.groups.size(), name, lag});
    snapshot_.groups.push_back({name, 1});
    snapshot_.share.lags[{name, name}] = {lag};
    tiering_.topics[name] = {.overdue_ms = value * 1000, .blocked_partitions = value};
    schedule_.topics[name] = {.lateness_ms = value * 1000, .blocked_partitions = value};
    mirror_.topics[name].partition_count = 1;
    mirror_.topics[name].partitions[0] = {.source_end = 0, .age_ms = value * 1000};
    space_->topics[name] = {};
  }
  MetricsSnapshot& snapshot() { return snapshot_; }

  /// The value of each series, by its name and labels.
  std::map<std::string, double> series(MetricsDetail detail) {
    MetricsSnapshot snapshot = snapshot_;
    snapshot.detail = detail;
    snapshot.tiering = std::make_shared<TieringStatus>(tiering_);
    snapshot.schedule = std::make_shared<ScheduleFigures>(schedule_);
    snapshot.mirror = std::make_shared<MirrorReport>(mirror_);
    snapshot.cleaner =
        std::make_shared<storage::CleanerStatus>(storage::CleanerStatus{.counters = {}, .space = space_});
    snapshot.remote_reads.threads = 1;
    if (detail == MetricsDetail::kSummary) summarize(snapshot);
    MetricFamilies page = metrics_page(snapshot, {}, {});
    std::map<std::string, double> values;
    page_bytes_ = 0;
    for (std::string part = page.next_part(); !part.empty(); part = page.next_part()) {
      EXPECT_LT(part.size(), kMetricsPartBytes + kMetricsPartBytes / 8);
      page_bytes_ += part.size();
      std::istringstream lines(part);
      for (std::string line; std::getline(lines, line);)
        if (line[0] != '#') values[line.substr(0, line.rfind(' '))] = std::stod(line.substr(line.rfind(' ')));
    }
    return values;
  }
  std::size_t page_bytes() const { return page_bytes_; }

 private:
  std::deque<std::string> names_;
  MetricsSnapshot snapshot_;
  TieringStatus tiering_;
  ScheduleFigures schedule_;
  MirrorReport mirror_;
  std::shared_ptr<storage::SpaceReport> space_ = std::make_shared<storage::SpaceReport>();
  std::size_t page_bytes_ = 0;
};

std::string metric_of(const std::string& series) { return series.substr(0, series.find('{')); }
bool names_a_topic_or_group(const std::string& series) {
  return series.find("topic=") != std::string::npos || series.find("group=") != std::string::npos;
}

TEST(MetricsSummary, HasTheTotalsAndEverySeriesAboveTheThresholdOfAShippedAlert) {
  const auto thresholds = alert_thresholds();
  Site site;
  for (std::size_t i = 0; i < kSummaryLagsMax; ++i) site.add("busy" + std::to_string(i), 0, {1'000'000'000}, 1);
  std::set<std::int64_t> numbers;
  for (const auto& entry : thresholds) numbers.insert(entry.second + 1);
  for (const std::int64_t number : numbers) {
    site.add("above" + std::to_string(number), number, {number});
    site.add("unknown" + std::to_string(number), 0, {0, number + 1, 1});
  }
  const auto summary = site.series(MetricsDetail::kSummary);
  std::set<std::string> checked;
  for (const auto& [series, value] : site.series(MetricsDetail::kTopics)) {
    const std::string metric = metric_of(series);
    bool is_needed = !names_a_topic_or_group(series);
    for (auto [rule, end] = thresholds.equal_range(metric); rule != end && !is_needed; ++rule) {
      // The members are only a condition of BraidLagUnknown.
      const bool can_fire = metric != "kafka_consumergroup_members" || series.find("unknown") != std::string::npos;
      is_needed = can_fire && value > static_cast<double>(rule->second);
      if (is_needed) checked.insert(metric);
    }
    if (!is_needed) continue;
    ASSERT_TRUE(summary.contains(series)) << series;
    EXPECT_EQ(summary.at(series), value) << series;
  }
  for (const auto& entry : summary) {
    const std::string metric = metric_of(entry.first);
    if (!names_a_topic_or_group(entry.first) || !thresholds.contains(metric)) continue;
    EXPECT_TRUE(checked.contains(metric)) << "Site::add() must set " << metric;
  }
  EXPECT_GE(checked.size(), 12U);
}

TEST(MetricsSummary, ItsSizeDoesNotGrowWithHealthyTopicsAndGroups) {
  constexpr int kTopics = 3000;
  Site site;
  for (int i = 0; i < kTopics; ++i)
    site.add("customer-events-" + std::to_string(i), 0, {i, 1, 1}, static_cast<float>(i));
  const auto summary = site.series(MetricsDetail::kSummary);
  EXPECT_LT(site.page_bytes(), 1U << 20);
  const auto has = [&](const std::string& metric, int topic, bool of_group) {
    const std::string name = "\"customer-events-" + std::to_string(topic) + "\"";
    return summary.contains(metric + "{" + (of_group ? "consumergroup=" + name + "," : "") + "topic=" + name + "}");
  };
  constexpr int kLeastBusy = kTopics - static_cast<int>(kSummaryTopicsMax);
  for (const char* const metric :
       {"kafka_server_brokertopicmetrics_bytesin_total", "braid_topic_live_bytes", "braid_remote_upload_lag_seconds"}) {
    EXPECT_TRUE(has(metric, kLeastBusy, false)) << metric;
    EXPECT_FALSE(has(metric, kLeastBusy - 1, false)) << metric;
  }
  constexpr int kLeastLag = kTopics - static_cast<int>(kSummaryLagsMax);
  EXPECT_TRUE(has("kafka_consumergroup_lag_sum", kLeastLag, true));
  EXPECT_FALSE(has("kafka_consumergroup_lag_sum", kLeastLag - 1, true));
}

TEST(MetricsSummary, KeepsWhatAnAlertCombinesWithTheSeriesOfOtherBrokers) {
  Site site;
  for (std::size_t i = 0; i < kSummaryLagsMax; ++i) site.add("busy" + std::to_string(i), 0, {1000});
  site.snapshot().share.lags[{"workers", "whole"}] = {.sum = {1}};
  site.snapshot().share.lags[{"workers", "split"}] = {.sum = {1}, .partitions_elsewhere = 1};
  site.snapshot().groups.push_back({"workers", 2, true});
  const auto summary = site.series(MetricsDetail::kSummary);
  EXPECT_FALSE(summary.contains(R"(braid_share_group_lag{group="workers",topic="whole"})"));
  EXPECT_TRUE(summary.contains(R"(braid_share_group_lag{group="workers",topic="split"})"));
  EXPECT_TRUE(summary.contains(R"(kafka_consumergroup_members{consumergroup="workers"})"));
}

TEST(MetricsSummary, ThePublicPageNamesNoTieredOrScheduleTopic) {
  Site site;
  site.add("private", 1'000'000, {});
  site.snapshot() = {};  // a snapshot of this level has no topics or groups
  for (const auto& entry : site.series(MetricsDetail::kBroker))
    EXPECT_FALSE(names_a_topic_or_group(entry.first)) << entry.first;
}

}  // namespace
}  // namespace braid::broker::metrics_summary_test

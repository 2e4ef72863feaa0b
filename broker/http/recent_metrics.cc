#include <algorithm>
#include <array>
#include <chrono>
#include <cmath>
#include <numeric>
#include <utility>

#include "broker/http/metrics_parts.h"

/// What is told from the difference between two moments.
namespace braid::broker {
namespace {

using Seconds = std::chrono::duration<double>;
using Milliseconds = std::chrono::duration<double, std::milli>;

/// Of one loop on average, 0 to 1.
double idle_share(const MetricsSnapshot& snapshot, const GrowingFigures& before) {
  const Seconds had = static_cast<double>(snapshot.loops.size()) * Seconds(snapshot.growing.at - before.at);
  if (had.count() <= 0) return 1;
  return std::clamp(1 - Seconds(snapshot.growing.loops_ran - before.loops_ran) / had, 0.0, 1.0);
}

std::uint64_t count_of(const storage::DurationHistogram::Counts& counts) {
  return std::accumulate(counts.buckets.begin(), counts.buckets.end(), std::uint64_t{0});
}

/// The end of the bucket in which the share of what came in between is complete; 0 when nothing did.
double quantile_ms(const storage::DurationHistogram::Counts& now, const storage::DurationHistogram::Counts& before,
                   double share) {
  auto counts = now.buckets;
  for (std::size_t i = 0; i < counts.size(); ++i) counts[i] -= before.buckets[i];
  const auto all = static_cast<double>(std::accumulate(counts.begin(), counts.end(), std::uint64_t{0}));
  if (all == 0) return 0;
  std::size_t bucket = 0;
  for (std::uint64_t seen = counts[0]; static_cast<double>(seen) < std::ceil(share * all); seen += counts[bucket])
    ++bucket;
  return Milliseconds(std::chrono::microseconds(now.first_end << bucket)).count();
}

}  // namespace

void add_idle_shares(const MetricsSnapshot& snapshot, const GrowingFigures& before, MetricFamilies& page) {
  const double share = idle_share(snapshot, before);
  page.gauge("kafka_network_socketserver_networkprocessoravgidle_percent",
             "fraction of time that the event loops were idle, from 0 to 1")
      .add(share);
  page.gauge("kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent",
             "fraction of time that the event loops, which also handle requests, were idle")
      .add(share);
}

void add_lane_turns(const MetricsSnapshot& snapshot, MetricFamilies& page) {
  page.gauge("braid_lane_longest_turn_seconds",
             "most CPU time for which one step kept the lane from all other work, over the last one to two minutes")
      .add(Seconds(snapshot.lane_turns.longest).count());
  page.counter("braid_lane_long_turns_total", "such steps that took more than 20 ms of CPU time")
      .add(snapshot.lane_turns.long_count);
}

void add_sync_times(const MetricsSnapshot& snapshot, const GrowingFigures& before, MetricFamilies& page) {
  constexpr std::array kQuantiles = {std::pair("0.50", 0.50), std::pair("0.75", 0.75), std::pair("0.95", 0.95),
                                     std::pair("0.98", 0.98), std::pair("0.99", 0.99), std::pair("0.999", 0.999)};
  page.gauge("kafka_log_logflushstats_logflushrateandtimems",
             "fsync duration in milliseconds, overestimated by at most a factor of 2");
  for (const auto& [label, quantile] : kQuantiles)
    page.add(quantile_ms(snapshot.growing.syncs_us, before.syncs_us, quantile), {{"quantile", label}});
  page.counter("kafka_log_logflushstats_logflushrateandtimems_count", "fsyncs of the log")
      .add(count_of(snapshot.growing.syncs_us));
}

void add_quorum(const MetricsSnapshot& snapshot, const GrowingFigures& before, MetricFamilies& page) {
  const auto gauge = [&](const char* name, const char* help, double value) { page.gauge(name, help).add(value); };
  const GrowingFigures& now = snapshot.growing;
  const double seconds = Seconds(now.at - before.at).count();
  const double syncs = static_cast<double>(count_of(now.syncs_us) - count_of(before.syncs_us));
  const std::int32_t controller = snapshot.replication.controller;
  page.begin(prometheus::MetricType::Untyped, "kafka_server_raftmetrics_current_state",
             "leader on the controller, observer on other brokers")
      .add(1, {{"current_state", controller == snapshot.node_id ? "leader" : "observer"}});
  gauge("kafka_server_raftmetrics_current_leader", "node id of the controller", controller);
  gauge("kafka_server_raftmetrics_current_vote", "node id of the controller", controller);
  gauge("kafka_server_raftmetrics_current_epoch",
        "epoch of the metadata log; increases when recovery truncates the log", snapshot.quorum.epoch);
  gauge("kafka_server_raftmetrics_high_watermark", "high watermark of the metadata log",
        static_cast<double>(snapshot.quorum.high_watermark));
  gauge("kafka_server_raftmetrics_log_end_offset", "end offset of the metadata log",
        static_cast<double>(snapshot.quorum.end));
  gauge("kafka_server_raftmetrics_append_records_rate", "metadata records appended per second",
        seconds > 0 ? static_cast<double>(now.metadata_end - before.metadata_end) / seconds : 0);
  gauge("kafka_server_raftmetrics_fetch_records_rate", "always 0: metadata from etcd counts as appended", 0);
  gauge(
      "kafka_server_raftmetrics_commit_latency_avg", "average local fsync time in milliseconds; excludes etcd",
      syncs > 0 ? Milliseconds(std::chrono::microseconds(now.syncs_us.sum - before.syncs_us.sum)).count() / syncs : 0);
}

}  // namespace braid::broker

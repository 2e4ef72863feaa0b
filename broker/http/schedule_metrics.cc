#include "broker/http/schedule_metrics.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>

#include "broker/api/node.h"
#include "broker/http/metrics_parts.h"
#include "broker/http/metrics_summary.h"
#include "broker/runtime/pacer.h"
#include "broker/schedule/schedules.h"

namespace braid::broker {

boost::asio::awaitable<std::shared_ptr<const ScheduleFigures>> schedule_figures(const Node& node) {
  if (!node.schedules.has_led()) co_return nullptr;
  const ScheduleContext& context = node.schedules.context();
  auto figures = std::make_shared<ScheduleFigures>();
  figures->records = context.records;
  figures->lateness_ms = context.lateness_ms.counts();
  const auto image = node.metadata.image();
  Pacer pacer;
  for (const auto& scheduled : image->schedules) {
    if (const auto found = context.unmatched_tombstones.find(scheduled->name);
        found != context.unmatched_tombstones.end())
      figures->unmatched_tombstones.insert(*found);
    for (std::int32_t index = 0; index < scheduled->partition_count; ++index) {
      if (pacer.due()) co_await pacer.yield();
      const std::optional<ScheduleStatus> status = node.schedules.status(scheduled->id, index);
      if (!status) continue;
      ScheduleFigures::Topic& topic = figures->topics[scheduled->name];
      figures->unmatched_tombstones.try_emplace(scheduled->name, 0);
      topic.waiting += status->waiting;
      topic.next_due_ms = std::min(topic.next_due_ms, status->next_due_ms.value_or(INT64_MAX));
      topic.lateness_ms = std::max(topic.lateness_ms, status->lateness_ms);
      if (!status->problem.empty()) ++topic.blocked_partitions;
    }
  }
  co_return figures;
}

void add_schedule_metrics(const MetricsSnapshot& snapshot, MetricFamilies& page) {
  using Topic = ScheduleFigures::Topic;
  const ScheduleFigures& figures = *snapshot.schedule;
  constexpr double kMillisecondsPerSecond = 1000;
  const auto seconds = [](std::int64_t time_ms) { return static_cast<double>(time_ms) / kMillisecondsPerSecond; };
  page.counter("braid_schedule_records_total", "records of schedule topics that stopped waiting, by outcome");
  for (std::size_t fate = 0; fate < kScheduleFateNames.size(); ++fate)
    page.add(figures.records[fate], {{"outcome", std::string(kScheduleFateNames[fate])}});
  page.counter("braid_schedule_unmatched_tombstones_total", "tombstones that cancelled no waiting record");
  add_by_topic(snapshot, page, figures.unmatched_tombstones, std::identity());
  page.begin(prometheus::MetricType::Histogram, "braid_schedule_delivery_lateness_seconds",
             "time from a record's due time until its target acknowledged it")
      .histogram(figures.lateness_ms, 1 / kMillisecondsPerSecond, {});
  page.gauge("braid_schedule_waiting_records", "records that wait in the schedule partitions that this broker leads");
  add_by_topic(snapshot, page, figures.topics, &Topic::waiting);
  page.gauge("braid_schedule_next_due_timestamp_seconds", "the earliest due time of a waiting record");
  add_by_topic(snapshot, page, figures.topics, [seconds](const Topic& topic) {
    return topic.next_due_ms != INT64_MAX ? std::optional(seconds(topic.next_due_ms)) : std::nullopt;
  });
  page.gauge("braid_schedule_lateness_seconds", "how long the first waiting record is overdue");
  const auto lateness = [seconds](const Topic& topic) { return seconds(topic.lateness_ms); };
  add_by_topic(snapshot, page, figures.topics, lateness, kAlertScheduleLatenessSeconds);
  page.gauge("braid_schedule_blocked_partitions",
             "schedule partitions whose delivery keeps failing or waits for a transaction");
  add_by_topic(snapshot, page, figures.topics, &Topic::blocked_partitions, 0);
}

}  // namespace braid::broker

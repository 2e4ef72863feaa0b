#pragma once

#include <functional>
#include <limits>
#include <optional>

#include "broker/http/metric_families.h"
#include "broker/http/metrics_snapshot.h"
#include "broker/runtime/process_figures.h"

/// The parts of the metrics page. Names are those that Kafka's users have from jmx_exporter's rules for Kafka and from
/// kafka_exporter; what Kafka does not have begins with braid_.
namespace braid::broker {

void add_requests(const MetricsSnapshot& snapshot, MetricFamilies& page);
void add_lane_turns(const MetricsSnapshot& snapshot, MetricFamilies& page);
void add_connections(const MetricsSnapshot& snapshot, MetricFamilies& page);
void add_authorization(const MetricsSnapshot& snapshot, MetricFamilies& page);
void add_authentication(const MetricsSnapshot& snapshot, MetricFamilies& page);
void add_topics(const MetricsSnapshot& snapshot, MetricFamilies& page);
void add_partitions(const MetricsSnapshot& snapshot, MetricFamilies& page);
void add_groups(const MetricsSnapshot& snapshot, MetricFamilies& page);
void add_transactions(const MetricsSnapshot& snapshot, MetricFamilies& page);
void add_cluster(const MetricsSnapshot& snapshot, MetricFamilies& page);
void add_log(const MetricsSnapshot& snapshot, MetricFamilies& page);
void add_cleaner(const MetricsSnapshot& snapshot, MetricFamilies& page);
void add_share_metrics(const ShareFigures& figures, MetricFamilies& page);
void add_schedule_metrics(const MetricsSnapshot& snapshot, MetricFamilies& page);
void add_tiering_metrics(const MetricsSnapshot& snapshot, MetricFamilies& page);
void add_mirror(const MetricsSnapshot& snapshot, MetricFamilies& page);
void add_telemetry(const MetricsSnapshot& snapshot, MetricFamilies& page);
void add_process(const MetricsSnapshot& snapshot, const ProcessFigures& process, MetricFamilies& page);

/// Adds a series for each entry of a map by topic name, unless `value_of` returns an empty optional for it. A summary
/// has those of the busiest topics, and those above `alert_threshold`.
template <class Topics, class ValueOf>
void add_by_topic(const MetricsSnapshot& snapshot, MetricFamilies& page, const Topics& topics, ValueOf value_of,
                  double alert_threshold = std::numeric_limits<double>::infinity()) {
  if (snapshot.detail == MetricsDetail::kBroker) return;
  page.add_each(topics, [&snapshot, value_of, alert_threshold](const auto& entry, MetricFamilies& out) {
    const std::optional value = std::invoke(value_of, entry.second);
    if (value && (static_cast<double>(*value) > alert_threshold || snapshot.lists(entry.first)))
      out.add(*value, {{"topic", entry.first}});
  });
}

/// The part of snapshot.partition_bytes that is outside the layout's own files.
std::int64_t relocated_bytes(const MetricsSnapshot& snapshot);

// Of what happened since `before`.
void add_idle_shares(const MetricsSnapshot& snapshot, const GrowingFigures& before, MetricFamilies& page);
void add_sync_times(const MetricsSnapshot& snapshot, const GrowingFigures& before, MetricFamilies& page);
void add_quorum(const MetricsSnapshot& snapshot, const GrowingFigures& before, MetricFamilies& page);

}  // namespace braid::broker

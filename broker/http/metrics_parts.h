#pragma once

#include "broker/http/metric_families.h"
#include "broker/http/metrics_snapshot.h"
#include "broker/runtime/process_figures.h"

/// The parts of the metrics page. Names are those that Kafka's users have from jmx_exporter's rules for Kafka and from
/// kafka_exporter; what Kafka does not have begins with braid_.
namespace braid::broker {

void add_requests(const MetricsSnapshot& snapshot, MetricFamilies& page);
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
void add_mirror(const MetricsSnapshot& snapshot, MetricFamilies& page);
void add_telemetry(const MetricsSnapshot& snapshot, MetricFamilies& page);
void add_process(const MetricsSnapshot& snapshot, const ProcessFigures& process, MetricFamilies& page);

/// The part of snapshot.partition_bytes that is outside the layout's own files.
std::int64_t relocated_bytes(const MetricsSnapshot& snapshot);

// Of what happened since `before`.
void add_idle_shares(const MetricsSnapshot& snapshot, const GrowingFigures& before, MetricFamilies& page);
void add_sync_times(const MetricsSnapshot& snapshot, const GrowingFigures& before, MetricFamilies& page);
void add_quorum(const MetricsSnapshot& snapshot, const GrowingFigures& before, MetricFamilies& page);

}  // namespace braid::broker

#include "broker/http/metrics_parts.h"

#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/telemetry/telemetry.h"

namespace braid::broker {
namespace {

MetricFamilies::Labels client_series_labels(const TelemetryClient& client, const ClientLabels& own) {
  MetricFamilies::Labels labels{{"client_id", client.client_id},
                                {"client_instance_id", protocol::to_text(client.instance_id)}};
  for (const auto& [name, value] : own) labels.push_back({name, value});
  return labels;
}

void add_telemetry_statistics(const TelemetryStatistics& statistics, MetricFamilies& page) {
  page.gauge("braid_telemetry_instances", "client instances that this broker knows").add(statistics.instances);
  page.gauge("braid_telemetry_series", "series that are kept for clients").add(statistics.series);
  page.gauge("braid_telemetry_memory_bytes", "the used part of telemetry.memory.bytes").add(statistics.used_bytes);
  page.counter("braid_telemetry_evicted_instances_total", "client instances that were removed to admit another")
      .add(statistics.evicted_instances);
  page.counter("braid_telemetry_dropped_series_total", "pushed values that were not kept, by reason");
  for (std::size_t i = 0; i < statistics.dropped.size(); ++i)
    page.add(statistics.dropped[i], {{"reason", std::string(kSeriesDropNames[i])}});
}

void add_client_instances(const std::vector<ReportedClient>& clients, protocol::Instant now, MetricFamilies& page) {
  page.gauge("braid_client_info", "1 for each client instance, with its software and resource attributes");
  page.add_each(clients, [](const ReportedClient& each, MetricFamilies& out) {
    MetricFamilies::Labels labels = client_series_labels(each.values->client, each.values->attributes);
    labels.push_back({"client_software_name", each.values->client.software_name});
    labels.push_back({"client_software_version", each.values->client.software_version});
    out.add(1, std::move(labels));
  });
  page.gauge("braid_client_push_age_seconds", "time since a client instance pushed its values");
  page.add_each(clients, [now](const ReportedClient& each, MetricFamilies& out) {
    out.add(std::chrono::duration<double>(now - each.pushed_at).count(), client_series_labels(each.values->client, {}));
  });
}

/// The format requires the samples of a family to be adjacent.
void add_client_series(const std::vector<ReportedClient>& clients, MetricFamilies& page) {
  struct Sample {
    const TelemetryClient* client;
    const ClientSeriesKey* key;
    double value;
  };
  std::map<std::string_view, std::vector<Sample>> families;
  for (const ReportedClient& each : clients) {
    for (const auto& [key, sample] : each.values->series)
      families[key.name].push_back({&each.values->client, &key, sample.value});
  }
  for (auto& [name, collected] : families) {
    const auto samples = std::make_shared<const std::vector<Sample>>(std::move(collected));
    const bool is_counter = samples->front().key->is_counter();
    page.begin(is_counter ? prometheus::MetricType::Counter : prometheus::MetricType::Gauge, std::string(name), "");
    page.add_each(*samples, [owner = samples](const Sample& sample, MetricFamilies& out) {
      out.add(sample.value, client_series_labels(*sample.client, sample.key->labels));
    });
  }
}

}  // namespace

void add_telemetry(const MetricsSnapshot& snapshot, MetricFamilies& page) {
  if (snapshot.telemetry == nullptr) return;
  add_telemetry_statistics(snapshot.telemetry->statistics, page);
  if (snapshot.telemetry->clients.empty()) return;
  add_client_instances(snapshot.telemetry->clients, snapshot.growing.at, page);
  add_client_series(snapshot.telemetry->clients, page);
}

}  // namespace braid::broker

#include "broker/http/metrics_parts.h"

#include <algorithm>

#include "broker/http/metrics_summary.h"
#include "broker/mirror/status/mirror_report.h"

namespace braid::broker {

void add_mirror(const MetricsSnapshot& snapshot, MetricFamilies& page) {
  if (snapshot.mirror == nullptr) return;
  const MirrorReport& report = *snapshot.mirror;
  page.gauge("braid_mirror_topics", "topics of the mirror's source, by state");
  for (const std::string_view state : {"starting", "mirroring", "stopped", "promoting", "promoted"})
    page.add(std::ranges::count(report.topics, state, [](const auto& entry) { return entry.second.state(); }),
             {{"state", std::string(state)}});
  page.gauge("braid_mirror_groups", "groups of the mirror's source that this broker coordinates, by state");
  for (std::size_t i = 0; i < report.groups.counts.size(); ++i)
    page.add(report.groups.counts[i], {{"state", std::string(kMirrorGroupStateNames[i])}});
  page.gauge("braid_mirror_source_error", "1 while the source's topics or offsets cannot be followed")
      .add(!report.error.empty());
  page.gauge("braid_mirror_growing_sources", "promoted topics whose source was written in the last ten minutes")
      .add(std::ranges::count_if(report.topics, [](const auto& entry) { return entry.second.source_grows; }));
  if (snapshot.detail == MetricsDetail::kBroker) return;
  page.gauge("braid_mirror_uncopied_offsets", "offsets that the source of a promoted topic has beyond the copy");
  add_by_topic(snapshot, page, report.topics, [](const MirrorTopicReport& topic) {
    return topic.uncopied_offsets >= 0 ? std::optional(topic.uncopied_offsets) : std::nullopt;
  });
  page.gauge("braid_mirror_lag_offsets", "offsets that a topic's partitions led here are behind the source");
  add_by_topic(snapshot, page, report.topics, [](const MirrorTopicReport& topic) {
    return topic.partitions.empty() ? std::nullopt : topic.reported_lag();
  });
  page.gauge("braid_mirror_last_fetch_seconds", "age of the source's end offsets from which the lag is computed");
  const auto age_seconds = [](const MirrorTopicReport& topic) {
    return topic.age_ms() != kNeverMs ? std::optional(static_cast<double>(topic.age_ms()) / 1000) : std::nullopt;
  };
  add_by_topic(snapshot, page, report.topics, age_seconds, kAlertMirrorFetchAgeSeconds);
  page.gauge("braid_mirror_topic_error", "1 for the cause that keeps a topic from being mirrored");
  page.add_each(report.topics, [&snapshot](const auto& entry, MetricFamilies& out) {
    const auto& [name, topic] = entry;
    if (!topic.error.empty() && snapshot.lists(name)) out.add(1, {{"topic", name}, {"cause", topic.error.cause}});
  });
}

}  // namespace braid::broker

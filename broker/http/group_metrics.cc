#include <string>

#include "broker/http/metrics_parts.h"

namespace braid::broker {

void add_groups(const MetricsSnapshot& snapshot, MetricFamilies& page) {
  page.gauge("kafka_coordinator_group_groupmetadatamanager_numgroups", "consumer groups").add(snapshot.group_count);
  page.gauge("kafka_coordinator_group_groupmetadatamanager_numoffsets", "committed offsets of all groups")
      .add(snapshot.committed_offsets);
  if (snapshot.detail == MetricsDetail::kBroker) return;
  page.gauge("kafka_consumergroup_members", "members of a group");
  for (const GroupFigures& group : snapshot.groups) page.add(group.members, {{"consumergroup", group.name}});
  const auto labels = [&](const GroupTopicFigures& topic) {
    return MetricFamilies::Labels{{"consumergroup", snapshot.groups[topic.group].name}, {"topic", topic.topic}};
  };
  page.gauge("kafka_consumergroup_lag_sum", "consumer lag of the group, summed over the topic's partitions");
  for (const GroupTopicFigures& topic : snapshot.group_topics) page.add(topic.lag, labels(topic));
  if (snapshot.detail != MetricsDetail::kPartitions) return;
  const auto each = [&](const char* name, const char* help, std::int64_t GroupOffsetFigures::* member) {
    page.gauge(name, help);
    for (const GroupOffsetFigures& offset : snapshot.group_offsets) {
      MetricFamilies::Labels of = labels(snapshot.group_topics[offset.of]);
      of.push_back({"partition", std::to_string(offset.partition)});
      page.add(offset.*member, std::move(of));
    }
  };
  each("kafka_consumergroup_current_offset", "the offset that the group has committed", &GroupOffsetFigures::offset);
  each("kafka_consumergroup_lag", "consumer lag: high watermark minus committed offset", &GroupOffsetFigures::lag);
}

}  // namespace braid::broker

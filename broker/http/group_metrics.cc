#include <string>

#include "broker/http/metrics_parts.h"

namespace braid::broker {
namespace {

void add_group_counts(const MetricsSnapshot& snapshot, MetricFamilies& page) {
  page.gauge("kafka_server_group_coordinator_metrics_num_partitions",
             "partitions of __consumer_offsets that this broker leads");
  page.add(snapshot.loading_group_partitions, {{"state", "loading"}});
  page.add(snapshot.active_group_partitions, {{"state", "active"}});

  page.gauge("kafka_server_group_coordinator_metrics_group_count", "groups by rebalance protocol");
  for (const GroupType type : {GroupType::kClassic, GroupType::kConsumer, GroupType::kShare, GroupType::kStreams}) {
    std::size_t total = 0;
    for (const auto& [kind, count] : snapshot.groups_by_state) total += kind.first == type ? count : 0;
    page.add(total, {{"protocol", std::string(name_of(type))}});
  }

  using enum GroupState;
  page.gauge("kafka_server_group_coordinator_metrics_consumer_group_count", "groups of the consumer protocol by state");
  for (const GroupState state : {kEmpty, kAssigning, kReconciling, kStable}) {
    const auto found = snapshot.groups_by_state.find({GroupType::kConsumer, state});
    page.add(found == snapshot.groups_by_state.end() ? 0 : found->second, {{"state", std::string(name_of(state))}});
  }
  page.gauge("kafka_server_group_coordinator_metrics_share_group_count", "share groups by state");
  for (const GroupState state : {kEmpty, kStable}) {
    const auto found = snapshot.groups_by_state.find({GroupType::kShare, state});
    page.add(found == snapshot.groups_by_state.end() ? 0 : found->second, {{"state", std::string(name_of(state))}});
  }
  page.gauge("kafka_server_group_coordinator_metrics_streams_group_count", "streams groups by state");
  for (const GroupState state : {kEmpty, kNotReady, kAssigning, kReconciling, kStable}) {
    const auto found = snapshot.groups_by_state.find({GroupType::kStreams, state});
    page.add(found == snapshot.groups_by_state.end() ? 0 : found->second, {{"state", std::string(name_of(state))}});
  }
}

}  // namespace

void add_groups(const MetricsSnapshot& snapshot, MetricFamilies& page) {
  add_group_counts(snapshot, page);
  add_share_metrics(snapshot.share, page);
  if (snapshot.schedule != nullptr) add_schedule_metrics(snapshot, page);
  if (snapshot.tiering != nullptr) add_tiering_metrics(snapshot, page);
  page.gauge("kafka_coordinator_group_groupmetadatamanager_numgroups", "consumer groups").add(snapshot.group_count);
  page.gauge("kafka_coordinator_group_groupmetadatamanager_numoffsets", "committed offsets of all groups")
      .add(snapshot.committed_offsets);
  if (snapshot.detail == MetricsDetail::kBroker) return;
  page.gauge("kafka_consumergroup_members", "members of a group");
  page.add_each(snapshot.groups, [](const GroupFigures& group, MetricFamilies& out) {
    if (group.is_listed) out.add(group.members, {{"consumergroup", group.name}});
  });
  const auto labels = [&snapshot](const GroupTopicFigures& of) {
    return MetricFamilies::Labels{{"consumergroup", snapshot.groups[of.group].name}, {"topic", std::string(of.topic)}};
  };
  page.gauge("kafka_consumergroup_lag_sum", "consumer lag of the group, summed over the topic's partitions");
  page.add_each(snapshot.group_topics, [labels](const GroupTopicFigures& topic, MetricFamilies& out) {
    if (const auto total = topic.lag.total()) out.add(*total, labels(topic));
  });
  page.gauge("braid_consumergroup_unknown_lag_partitions",
             "partitions of the topic on which the group's lag is unknown");
  page.add_each(snapshot.group_topics, [labels](const GroupTopicFigures& topic, MetricFamilies& out) {
    out.add(topic.lag.unknown_partitions, labels(topic));
  });
  page.gauge("braid_consumergroup_idle_partitions",
             "those of them that have no offset only because no record has arrived since the group first subscribed");
  page.add_each(snapshot.group_topics, [labels](const GroupTopicFigures& topic, MetricFamilies& out) {
    out.add(topic.lag.idle_partitions, labels(topic));
  });
  if (snapshot.detail != MetricsDetail::kPartitions) return;
  const auto partition_labels = [&snapshot, labels](const GroupOffsetFigures& offset) {
    MetricFamilies::Labels of = labels(snapshot.group_topics[offset.of]);
    of.push_back({"partition", std::to_string(offset.partition)});
    return of;
  };
  page.gauge("kafka_consumergroup_current_offset", "the offset that the group has committed");
  page.add_each(snapshot.group_offsets, [partition_labels](const GroupOffsetFigures& offset, MetricFamilies& out) {
    out.add(offset.offset, partition_labels(offset));
  });
  page.gauge("kafka_consumergroup_lag", "consumer lag: high watermark minus committed offset");
  page.add_each(snapshot.group_offsets, [partition_labels](const GroupOffsetFigures& offset, MetricFamilies& out) {
    if (offset.lag) out.add(*offset.lag, partition_labels(offset));
  });
}

}  // namespace braid::broker

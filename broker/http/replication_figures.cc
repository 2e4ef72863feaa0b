#include "broker/http/replication_figures.h"

#include <algorithm>

#include "broker/cluster/model/cluster_image.h"

namespace braid::broker {

PartitionHealth partition_health(const MetadataImage& image, const TopicImage& topic, std::int32_t index) {
  const PartitionState* const state = topic.partitions.find(index);
  if (state == nullptr) return {.leader = image.node_id};
  const auto factor = static_cast<std::int32_t>(state->replicas.size() - state->adding.size());
  // During an election the ISR keeps its dead members.
  const auto in_sync = static_cast<std::int32_t>(
      std::ranges::count_if(state->isr, [&](BrokerId replica) { return image.cluster->status(replica).alive; }));
  return {.leader = state->leader,
          .replicas = static_cast<std::int32_t>(state->replicas.size()),
          .in_sync = in_sync,
          .in_sync_min = state->mode == ReplicationMode::kMajority ? factor / 2 + 1 : state->min_isr,
          .under_replicated = in_sync < factor,
          .offline = state->phase == PartitionPhase::kElecting,
          .has_preferred_leader = state->leader == state->replicas.front(),
          .reassigning = !state->adding.empty() || !state->removing.empty()};
}

void HealthCounts::add(const PartitionHealth& health) {
  ++total;
  if (health.under_replicated) ++under_replicated;
  if (health.in_sync < health.in_sync_min) ++under_min_isr;
  if (health.in_sync == health.in_sync_min) ++at_min_isr;
  if (health.offline) ++offline;
  if (!health.has_preferred_leader) ++imbalanced;
  if (health.reassigning) ++reassigning;
}

void ReplicationFigures::count_brokers(const MetadataImage& image) {
  controller = image.clustered() ? image.cluster->controller : image.node_id;
  if (!image.clustered()) return;
  live_brokers = fenced_brokers = 0;
  for (const auto& entry : image.cluster->brokers) ++(entry.second.status.alive ? live_brokers : fenced_brokers);
}

}  // namespace braid::broker

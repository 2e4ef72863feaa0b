#include "broker/cluster/service/own_status.h"

#include <functional>

#include "broker/cluster/controller/shutdown_rules.h"

namespace braid::broker {
namespace {

bool any_local_replica(const MetadataImage& image, const std::function<bool(const PartitionState&)>& matches,
                       const std::function<bool(const ReplicaKey&)>& is_exempt = {}) {
  for (const auto& topic : image.by_id) {
    for (std::int32_t index = 0; index < topic->partition_count; ++index) {
      const PartitionState* const state = topic->partitions.find(index);
      if (state == nullptr || !has_broker(state->replicas, image.node_id) || !matches(*state)) continue;
      if (!is_exempt || !is_exempt({topic->id, index})) return true;
    }
  }
  return false;
}

}  // namespace

BrokerStatus status_of_new_process(const ClusterImage& cluster, const BrokerRegistration& own,
                                   BrokerEpoch clean_shutdown_epoch) {
  const BrokerEpoch epoch = cluster.last_broker_epoch + 1;
  BrokerStatus status{.epoch = epoch, .crash_epoch = epoch, .store_epoch = epoch, .alive = true};
  const BrokerRegistration* const previous = cluster.find(own.id);
  if (previous == nullptr || previous->store_id != own.store_id) return status;
  status.store_epoch = previous->status.store_epoch;
  // The registration with which a single broker starts a cluster has no endpoints, so it acknowledged nothing.
  if (previous->status.epoch == clean_shutdown_epoch || previous->endpoints.empty())
    status.crash_epoch = previous->status.crash_epoch;
  return status;
}

bool has_handed_over(const MetadataImage& image) {
  return image.cluster->status(image.node_id).stopping && !shares_an_isr(image);
}

bool is_needed_for_writes(const MetadataImage& image) {
  return any_local_replica(
      image, [&](const PartitionState& state) { return restart_stops_writes(state, image.node_id, *image.cluster); });
}

bool shares_an_isr(const MetadataImage& image) {
  return any_local_replica(
      image, [&](const PartitionState& state) { return delays_shutdown(state, image.node_id, *image.cluster); });
}

bool leads_a_shared_isr(const MetadataImage& image) {
  return any_local_replica(image, [&](const PartitionState& state) {
    return state.leader == image.node_id && delays_shutdown(state, image.node_id, *image.cluster);
  });
}

bool is_dispensable(const MetadataImage& image) {
  return !any_local_replica(
      image, [&](const PartitionState& state) { return !can_go_on_without(state, image.node_id, *image.cluster); });
}

bool is_irreplaceable(const MetadataImage& image) {
  const auto leads = [&](const PartitionState& state) { return state.leader == image.node_id; };
  return !shares_an_isr(image) && any_local_replica(image, leads);
}

bool has_lagging_replica(const MetadataImage& image, const std::function<bool(const ReplicaKey&)>& is_full) {
  const BrokerId self = image.node_id;
  const BrokerEpoch epoch = image.cluster->status(self).epoch;
  const auto lags = [&](const PartitionState& state) {
    if (state.phase == PartitionPhase::kElecting || has_broker(state.adding, self) || has_broker(state.offline, self))
      return false;
    return !has_broker(state.isr, self) || state.broker_epoch < epoch;
  };
  return any_local_replica(image, lags, is_full);
}

}  // namespace braid::broker

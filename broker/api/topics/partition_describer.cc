#include "broker/api/topics/partition_describer.h"

#include "broker/api/broker_address.h"
#include "broker/cluster/model/cluster_image.h"

namespace braid::broker {

const PartitionDescription& PartitionDescriber::describe(const PartitionState* state) {
  const auto [found, is_new] = descriptions_.try_emplace(state);
  PartitionDescription& description = found->second;
  if (!is_new) return description;
  if (!image_.clustered()) {
    description.leader = protocol::BrokerId{image_.node_id};
    description.replicas.push_back(description.leader);
    description.isr.push_back(description.leader);
    return description;
  }
  description.error = protocol::ErrorCode::kLeaderNotAvailable;
  if (state == nullptr) return description;
  const ClusterImage& cluster = *image_.cluster;
  if (cluster.live_endpoint(state->leader, listener_) != nullptr) {
    description.error = protocol::ErrorCode::kNone;
    description.leader = protocol::BrokerId{state->leader};
  } else if (cluster.status(state->leader).alive) {
    description.error = protocol::ErrorCode::kListenerNotFound;
  }
  description.leader_epoch = state->leader_epoch;
  description.replicas = wire_ids_of(state->replicas);
  description.isr = wire_ids_of(state->isr);
  description.eligible = wire_ids_of(state->eligible);
  for (const BrokerId replica : state->replicas)
    if (cluster.live_endpoint(replica, listener_) == nullptr) description.offline.emplace_back(replica);
  return description;
}

}  // namespace braid::broker

#include "broker/api/topics/partition_describer.h"

#include <algorithm>

#include "broker/api/broker_address.h"
#include "broker/cluster/model/cluster_image.h"
#include "broker/metadata/applied_metadata.h"

namespace braid::broker {
namespace {

void omit_offline_replicas(PartitionDescription& description) {
  const auto is_offline = [&](protocol::BrokerId id) { return std::ranges::count(description.offline, id) > 0; };
  std::erase_if(description.replicas, is_offline);
  std::erase_if(description.isr, is_offline);
  if (!description.offline.empty() && description.error == protocol::ErrorCode::kNone)
    description.error = protocol::ErrorCode::kReplicaNotAvailable;
}

}  // namespace

PartitionDescriber::PartitionDescriber(MetadataLog& metadata, const MetadataImage& image, std::string_view listener,
                                       OfflineReplicas offline, ReadOnlyLeaders read_only)
    : metadata_(metadata),
      image_(image),
      listener_(listener),
      offline_(offline),
      read_only_(read_only),
      local_offline_(metadata.applied().offline_replicas()),
      has_opening_epochs_(!image.clustered() && !metadata.applied().opening_epochs()->empty()) {
  if (local_offline_->empty()) return;
  sole_replica_offline_.error = protocol::ErrorCode::kLeaderNotAvailable;
  sole_replica_offline_.leader_epoch = 0;
  sole_replica_offline_.replicas = sole_replica_offline_.offline = {protocol::BrokerId{image.node_id}};
  if (offline == OfflineReplicas::kOmit) omit_offline_replicas(sole_replica_offline_);
}

const PartitionDescription& PartitionDescriber::describe(const TopicImage& topic, std::int32_t index) {
  if (local_offline_->contains({topic.id, index}) && !image_.clustered()) return sole_replica_offline_;
  return describe(topic.partitions.find(index));
}

const PartitionDescription& PartitionDescriber::describe(const PartitionState* state) {
  const auto [found, is_new] = descriptions_.try_emplace(state);
  PartitionDescription& description = found->second;
  if (!is_new) return description;
  if (!image_.clustered()) {
    description.leader = protocol::BrokerId{image_.node_id};
    description.leader_epoch = 0;
    description.replicas.push_back(description.leader);
    description.isr.push_back(description.leader);
    return description;
  }
  description.error = protocol::ErrorCode::kLeaderNotAvailable;
  if (state == nullptr) return description;
  const ClusterImage& cluster = *image_.cluster;
  const bool omits_leader = state->phase == PartitionPhase::kElecting && read_only_ == ReadOnlyLeaders::kOmit;
  const BrokerId leader = omits_leader ? kNoBroker : state->leader;
  if (cluster.live_endpoint(leader, listener_) != nullptr) {
    description.error = protocol::ErrorCode::kNone;
    description.leader = protocol::BrokerId{leader};
  } else if (cluster.status(leader).alive) {
    description.error = protocol::ErrorCode::kListenerNotFound;
  }
  description.leader_epoch = state->leader_epoch;
  description.replicas = wire_ids_of(state->replicas);
  description.isr = wire_ids_of(state->isr);
  description.eligible = wire_ids_of(state->eligible);
  for (const BrokerId replica : state->replicas)
    if (cluster.live_endpoint(replica, listener_) == nullptr || has_broker(state->offline, replica))
      description.offline.emplace_back(replica);
  if (offline_ == OfflineReplicas::kOmit) omit_offline_replicas(description);
  return description;
}

}  // namespace braid::broker

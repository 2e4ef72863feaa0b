#include "broker/replication/service/full_replicas.h"

#include <utility>

#include "broker/cluster/model/cluster_image.h"
#include "broker/metadata/partition_changes.h"
#include "broker/partition/lane_services.h"
#include "broker/runtime/spawn.h"

namespace braid::broker {
namespace {

class WithSelfStopping final : public BrokerStatuses {
 public:
  explicit WithSelfStopping(const MetadataImage& image) : image_(image) {}

  BrokerStatus status(BrokerId broker) const override {
    BrokerStatus seen = image_.cluster->status(broker);
    if (broker == image_.node_id) seen.stopping = seen.disk_full = true;
    return seen;
  }
  FeatureLevel feature_level() const override { return image_.cluster->level; }

 private:
  const MetadataImage& image_;
};

std::vector<MetadataRecord> withdrawal_records(const MetadataImage& image, const std::vector<ReplicaKey>& keys) {
  const WithSelfStopping brokers(image);
  PartitionChanges changes;
  for (const ReplicaKey& key : keys) {
    if (changes.full()) break;
    const TopicImage* const topic = image.find(key.topic);
    const PartitionState* const state = topic == nullptr ? nullptr : topic->partitions.find(key.index);
    if (state != nullptr && has_broker(state->isr, image.node_id))
      changes.add(*topic, key.index, reconcile_partition(*state, replication_policy(image, *topic), brokers));
  }
  return changes.records();
}

}  // namespace

void FullReplicas::withdraw(const std::vector<ReplicaKey>& keys) {
  if (committing_ || withdrawal_records(*metadata_.image(), keys).empty()) return;
  committing_ = true;
  spawn(lane_.loop(), commit(keys));
}

boost::asio::awaitable<void> FullReplicas::commit(std::vector<ReplicaKey> keys) {
  auto committing = metadata_.commit([this, &keys] { return withdrawal_records(*metadata_.state().image(), keys); });
  // The metadata log reports the cause of a failure, and the next call tries again.
  static_cast<void>(co_await std::move(committing));
  committing_ = false;
}

}  // namespace braid::broker

#include "broker/metadata/shared/history_start.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "broker/metadata/partition_changes.h"
#include "broker/metadata/shared/limits.h"
#include "broker/metadata/view_rules.h"

namespace braid::broker {
namespace {

bool hosts_a_partition(const MetadataImage& image, const TopicImage& topic) {
  for (std::int32_t index = 0; index < topic.partition_count; ++index) {
    if (image.hosts(topic, index, image.node_id)) return true;
  }
  return false;
}

/// The state that gives this broker's replica a vote. Nothing if `restored` does so already.
std::optional<PartitionState> state_keeping_replica(const PartitionState& own, const PartitionState* restored,
                                                    BrokerId self) {
  if (restored == nullptr) return restored_partition_state(own, kRestoreEpochMargin);
  if (!has_broker(own.replicas, self)) return std::nullopt;
  const bool assigned = has_broker(restored->replicas, self);
  if (assigned && restored->leader_epoch > own.leader_epoch) return std::nullopt;
  PartitionState merged = *restored;
  if (!assigned) merged.replicas.insert(merged.replicas.end() - std::ssize(merged.removing), self);
  merged.leader_epoch = std::max(merged.leader_epoch, own.leader_epoch);
  return restored_partition_state(std::move(merged), kRestoreEpochMargin);
}

MetadataRecord record_of_raised_broker_epoch(ClusterImage cluster) {
  cluster.last_broker_epoch += kRestoreEpochMargin;
  return record_of_controller(cluster, kNoBroker);
}

}  // namespace

std::vector<MetadataRecord> records_of_first_node(const MetadataState& single, const protocol::Uuid& store_id) {
  const auto image = single.image();
  const BrokerRegistration first{.id = image->node_id,
                                 .status = {.epoch = 1, .crash_epoch = 1, .store_epoch = 1, .alive = true},
                                 .store_id = store_id};
  ClusterImage cluster;
  cluster.brokers.emplace(first.id, first);
  PartitionChanges changes;
  for (const auto& topic : image->by_name) {
    if (topic->settings->view) continue;
    const PartitionState state = initial_partition_state({first.id}, replication_policy(*image, *topic), cluster);
    for (std::int32_t index = 0; index < topic->partition_count; ++index) changes.set(*topic, index, state);
  }
  std::vector<MetadataRecord> records = single.all_records();
  records.push_back(record_of_broker(first));
  return changes.records(std::move(records));
}

std::vector<MetadataRecord> records_of_restore(const MetadataState& copy) {
  const auto image = copy.image();
  std::vector<MetadataRecord> records = copy.all_records();
  records.push_back(record_of_producer_ids(copy.next_producer_id() + kRestoreProducerIdMargin));
  records.push_back(record_of_raised_broker_epoch(*image->cluster));
  for (const auto& entry : image->cluster->brokers) {
    BrokerRegistration fenced = entry.second;
    fenced.status.alive = false;
    records.push_back(record_of_broker(fenced));
  }
  PartitionChanges changes;
  for (const auto& topic : image->by_name) {
    for (std::int32_t index = 0; index < topic->partition_count; ++index) {
      if (const PartitionState* const state = topic->partitions.find(index))
        changes.set(*topic, index, restored_partition_state(*state, kRestoreEpochMargin));
    }
  }
  return changes.records(std::move(records));
}

std::vector<MetadataRecord> records_keeping_replicas(const MetadataState& own, const MetadataState& restored) {
  const auto local = own.image();
  const auto shared = restored.image();
  std::vector<MetadataRecord> records;
  if (own.next_producer_id() > restored.next_producer_id())
    records.push_back(record_of_producer_ids(own.next_producer_id() + kRestoreProducerIdMargin));
  if (local->cluster->last_broker_epoch > shared->cluster->last_broker_epoch)
    records.push_back(record_of_raised_broker_epoch(*local->cluster));

  PartitionChanges changes;
  for (const auto& topic : local->by_name) {
    if (!hosts_a_partition(*local, *topic)) continue;
    const TopicImage* const known = shared->find(topic->id);
    if (known == nullptr) {
      std::ranges::move(records_of_topic(topic->id, topic->name, topic->partition_count, topic->configs),
                        std::back_inserter(records));
    } else if (known->partition_count < topic->partition_count) {
      records.push_back(record_of_partition_count(*known, topic->partition_count));
      for (const auto& view : views_of(*shared, topic->name))
        records.push_back(record_of_partition_count(*view, topic->partition_count));
    }
    for (std::int32_t index = 0; index < topic->partition_count; ++index) {
      const PartitionState* const current = known == nullptr ? nullptr : known->partitions.find(index);
      if (auto state = state_keeping_replica(*topic->partitions.find(index), current, local->node_id))
        changes.set(*topic, index, *std::move(state));
    }
  }
  return changes.records(std::move(records));
}

std::optional<std::string> find_topic_name_conflict(const MetadataImage& own, const MetadataImage& restored) {
  for (const auto& topic : own.by_name) {
    const auto& other = restored.by_metric_name.find(topic->name);
    if (other != nullptr && other->id != topic->id && hosts_a_partition(own, *topic)) return other->name;
  }
  return std::nullopt;
}

}  // namespace braid::broker

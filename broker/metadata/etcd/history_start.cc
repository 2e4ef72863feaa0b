#include "broker/metadata/etcd/history_start.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "broker/metadata/etcd/limits.h"
#include "broker/metadata/partition_changes.h"
#include "broker/metadata/tiering_decisions.h"
#include "broker/metadata/topics/view_rules.h"

namespace braid::broker {
namespace {

bool hosts_a_partition(const MetadataImage& image, const TopicImage& topic) {
  for (std::int32_t index = 0; index < topic.partition_count; ++index) {
    if (image.hosts(topic, index, image.node_id)) return true;
  }
  return false;
}

bool waits_for_all_replicas(const PartitionState& state) {
  return state.phase == PartitionPhase::kElecting && state.recovering.size() == state.replicas.size();
}

/// The state that gives a vote to every replica that may have the newest records. Nothing if `restored` does so.
///
/// If the partition moved after the restored copy was made, its former replicas are empty or outdated. They must name
/// the new ones before they vote, or they would elect one of themselves and the new ones would truncate to its log.
std::optional<PartitionState> state_keeping_replicas(const PartitionState& own, const PartitionState* restored,
                                                     BrokerId self) {
  if (restored == nullptr) return restored_partition_state(own, kRestoreEpochMargin);
  const bool waiting = waits_for_all_replicas(*restored);
  // Removing a replica raises the epoch, so a copy whose epoch is not lower names no replica that was removed since.
  const bool own_is_current = waiting && own.leader_epoch >= restored->leader_epoch - kRestoreEpochMargin;
  PartitionState merged = *restored;
  for (const BrokerId replica : own.replicas) {
    if ((replica == self || own_is_current) && !has_broker(merged.replicas, replica))
      merged.replicas.insert(merged.replicas.end() - std::ssize(merged.removing), replica);
  }
  const bool epoch_suffices = restored->leader_epoch > own.leader_epoch;
  if (epoch_suffices && merged.replicas == restored->replicas) return std::nullopt;
  if (epoch_suffices && waiting) {  // the epoch stays, so that the next broker can make the same comparison
    merged.recovering = merged.replicas;
    ++merged.partition_epoch;
    return merged;
  }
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
    const TopicImage* const known = shared->find(topic->id);
    if (topic->settings->view || (known == nullptr && !hosts_a_partition(*local, *topic))) continue;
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
      if (auto state = state_keeping_replicas(*topic->partitions.find(index), current, local->node_id))
        changes.set(*topic, index, *std::move(state));
    }
    append_lost_remote_state(*topic, *shared, records);
  }
  append_lost_store_state(*local, *shared, records);
  return changes.records(std::move(records));
}

std::optional<std::string> find_topic_name_conflict(const MetadataImage& own, const MetadataImage& restored) {
  for (const auto& topic : own.by_name) {
    const TopicImage* other = restored.find(topic->name);
    if (other == nullptr) other = restored.by_metric_name.find(topic->name).get();
    if (other != nullptr && other->id != topic->id && hosts_a_partition(own, *topic)) return other->name;
  }
  return std::nullopt;
}

}  // namespace braid::broker

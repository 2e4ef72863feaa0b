#include "broker/metadata/cluster_records.h"

#include <algorithm>
#include <boost/container_hash/hash.hpp>
#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <unordered_map>
#include <utility>

#include "broker/metadata/features.h"
#include "broker/metadata/limits.h"
#include "protocol/base/errc.h"
#include "protocol/messages/meta_broker.h"
#include "protocol/messages/meta_broker_removed.h"
#include "protocol/messages/meta_controller.h"
#include "protocol/messages/meta_feature.h"
#include "protocol/messages/meta_feature_level.h"
#include "protocol/messages/meta_partitions.h"
#include "protocol/messages/meta_replication_defaults.h"

namespace braid::broker {
namespace {

using StoredGroup = protocol::MetaPartitionsData::Group;

template <class Message>
protocol::Result<Message> decode_cluster_record(protocol::Reader& in, protocol::Arena& arena) {
  Message message;
  TRY_DO(protocol::decode(in, 0, arena, message));
  return message;
}

template <class Enum>
protocol::Result<Enum> decode_enumerator(std::int8_t value, Enum last) {
  if (value < 0 || value > static_cast<std::int8_t>(last)) return make_error_code(protocol::Errc::malformed);
  return static_cast<Enum>(value);
}

/// Partitions in the same state.
struct PartitionGroup {
  const PartitionImage* partition = nullptr;
  std::vector<std::int32_t> indexes = {};
  std::vector<protocol::MetaPartitionsData::Vote> votes = {};
};

/// Hash and equality of the images that pointers refer to.
struct ByPartitionValue {
  std::size_t operator()(const PartitionImage* partition) const {
    std::size_t hash = boost::hash_value(partition->state.replicas);
    boost::hash_combine(hash, partition->state.partition_epoch);
    boost::hash_combine(hash, partition->last_lossy_election.end_offset);
    boost::hash_combine(hash, partition->state.purge_end);
    for (const ReplicaVote& vote : partition->state.votes) boost::hash_combine(hash, vote.end_offset);
    return hash;
  }
  bool operator()(const PartitionImage* a, const PartitionImage* b) const { return a == b || *a == *b; }
};

/// The result points into `group`.
StoredGroup encode_group(PartitionGroup& group) {
  const PartitionState& state = group.partition->state;
  const LossyElection& election = group.partition->last_lossy_election;
  for (const ReplicaVote& vote : state.votes) group.votes.push_back({vote.broker, vote.adopted_epoch, vote.end_offset});
  return {.indexes = group.indexes,
          .replicas = state.replicas,
          .adding = state.adding,
          .removing = state.removing,
          .isr = state.isr,
          .eligible = state.eligible,
          .recovering = state.recovering,
          .votes = group.votes,
          .broker_epoch = state.broker_epoch,
          .leader = state.leader,
          .successor = state.successor,
          .last_leader = state.last_leader,
          .leader_epoch = state.leader_epoch,
          .partition_epoch = state.partition_epoch,
          .min_isr = state.min_isr,
          .mode = static_cast<std::int8_t>(state.mode),
          .fsync = state.fsync,
          .phase = static_cast<std::int8_t>(state.phase),
          .unclean_requested = state.unclean_requested,
          .lossy_leader_epoch = election.leader_epoch,
          .lossy_end_offset = election.end_offset,
          .lossy_unclean = election.unclean,
          .unverified = state.unverified,
          .purge_end = state.purge_end,
          .divergent_epoch = state.refusal.divergent_epoch,
          .lost_epoch = state.refusal.lost_epoch,
          .lost_end = state.refusal.lost_end,
          .offline = state.offline};
}

protocol::Result<PartitionTable::Pointer> decode_group(const StoredGroup& group) {
  if (group.replicas.empty()) return make_error_code(protocol::Errc::malformed);
  TRY(const ReplicationMode mode, decode_enumerator(group.mode, ReplicationMode::kMajority));
  TRY(const PartitionPhase phase, decode_enumerator(group.phase, PartitionPhase::kElecting));
  const auto ids = [](std::span<const std::int32_t> list) { return BrokerIds(list.begin(), list.end()); };
  PartitionImage partition;
  partition.state = {.replicas = ids(group.replicas),
                     .adding = ids(group.adding),
                     .removing = ids(group.removing),
                     .isr = ids(group.isr),
                     .eligible = ids(group.eligible),
                     .recovering = ids(group.recovering),
                     .broker_epoch = group.broker_epoch,
                     .leader = group.leader,
                     .successor = group.successor,
                     .last_leader = group.last_leader,
                     .leader_epoch = group.leader_epoch,
                     .partition_epoch = group.partition_epoch,
                     .min_isr = group.min_isr,
                     .mode = mode,
                     .fsync = group.fsync,
                     .phase = phase,
                     .unclean_requested = group.unclean_requested,
                     .unverified = ids(group.unverified),
                     .purge_end = group.purge_end,
                     .refusal = {group.divergent_epoch, group.lost_epoch, group.lost_end},
                     .offline = ids(group.offline)};
  for (const auto& vote : group.votes)
    partition.state.votes.push_back({vote.broker, vote.adopted_epoch, vote.end_offset});
  partition.last_lossy_election = {group.lossy_leader_epoch, group.lossy_end_offset, group.lossy_unclean};
  return std::make_shared<const PartitionImage>(std::move(partition));
}

BrokerRegistration decode_registration(const protocol::MetaBrokerData& stored) {
  BrokerRegistration broker{.id = stored.id,
                            .status = {stored.epoch, stored.crash_epoch, stored.store_epoch, stored.alive,
                                       stored.stopping, stored.disk_full, stored.isolated, stored.impaired},
                            .store_id = stored.store_id,
                            .rack = std::string(stored.rack),
                            .supported_level = FeatureLevel{stored.supported_level},
                            .directories = {std::string(stored.log_dirs), std::string(stored.cordoned_log_dirs)}};
  for (const auto& endpoint : stored.endpoints)
    broker.endpoints.push_back({std::string(endpoint.listener), std::string(endpoint.host), endpoint.port});
  return broker;
}

}  // namespace

MetadataRecord record_of_broker(const BrokerRegistration& broker) {
  std::vector<protocol::MetaBrokerData::Endpoint> endpoints;
  endpoints.reserve(broker.endpoints.size());
  for (const Endpoint& endpoint : broker.endpoints) endpoints.push_back({endpoint.name, endpoint.host, endpoint.port});
  const BrokerStatus& status = broker.status;
  return metadata_record(
      MetadataType::kBroker,
      protocol::MetaBrokerData{broker.id, status.epoch, status.crash_epoch, status.store_epoch, status.alive,
                               status.stopping, broker.store_id, broker.rack, endpoints,
                               static_cast<std::int16_t>(broker.supported_level), status.disk_full, status.isolated,
                               broker.directories.log_dirs, broker.directories.cordoned_log_dirs, status.impaired});
}

MetadataRecord record_of_broker_removal(BrokerId broker) {
  return metadata_record(MetadataType::kBrokerRemoved, protocol::MetaBrokerRemovedData{broker});
}

MetadataRecord record_of_controller(const ClusterImage& cluster, BrokerId controller) {
  return metadata_record(MetadataType::kController,
                         protocol::MetaControllerData{controller, cluster.last_broker_epoch});
}

MetadataRecord record_of_feature_level(FeatureLevel level) {
  return metadata_record(MetadataType::kFeatureLevel, protocol::MetaFeatureLevelData{static_cast<std::int16_t>(level)});
}

MetadataRecord record_of_feature(std::string_view name, std::int16_t level, std::int64_t update_count) {
  return metadata_record(MetadataType::kFeature, protocol::MetaFeatureData{name, level, update_count});
}

MetadataRecord record_of_replication_defaults(const ReplicationPolicy& defaults) {
  return metadata_record(
      MetadataType::kReplicationDefaults,
      protocol::MetaReplicationDefaultsData{static_cast<std::int8_t>(defaults.mode), defaults.min_isr, defaults.fsync,
                                            defaults.unclean_election});
}

void append_partition_records(const protocol::Uuid& topic, std::span<const IndexedPartition> partitions,
                              std::vector<MetadataRecord>& records) {
  for (auto next = partitions.begin(); next != partitions.end();) {
    std::vector<PartitionGroup> groups;
    std::unordered_map<const PartitionImage*, std::size_t, ByPartitionValue, ByPartitionValue> group_of;
    for (std::size_t count = 0; next != partitions.end() && count < kPartitionsPerRecordMax; ++next, ++count) {
      const auto [found, is_new] = group_of.try_emplace(next->second, groups.size());
      if (is_new) groups.push_back({next->second});
      groups[found->second].indexes.push_back(next->first);
    }
    std::vector<StoredGroup> stored(groups.size());
    std::ranges::transform(groups, stored.begin(), encode_group);
    records.push_back(metadata_record(MetadataType::kPartitions, protocol::MetaPartitionsData{topic, stored}));
  }
}

void append_cluster_records(const MetadataImage& image, std::vector<MetadataRecord>& records) {
  if (image.cluster->level != FeatureLevel::kInitial) records.push_back(record_of_feature_level(image.cluster->level));
  for (const auto& [name, level] : image.cluster->updated_features)
    records.push_back(record_of_feature(name, level, image.cluster->feature_update_count));
  if (image.clustered()) records.push_back(record_of_controller(*image.cluster, image.cluster->controller));
  for (const auto& entry : image.cluster->brokers) records.push_back(record_of_broker(entry.second));
  if (image.replication_defaults) records.push_back(record_of_replication_defaults(*image.replication_defaults));
  for (const auto& topic : image.by_name) {
    std::vector<IndexedPartition> partitions;
    for (const std::int32_t index : topic->partitions.changed_since({}))
      partitions.emplace_back(index, topic->partitions.image(index).get());
    append_partition_records(topic->id, partitions, records);
  }
}

protocol::Result<void> replay_membership(MetadataType type, protocol::Reader& in, MetadataImage& image) {
  protocol::Arena arena;
  auto cluster = std::make_shared<ClusterImage>(*image.cluster);
  if (type == MetadataType::kBroker) {
    TRY(const auto broker, decode_cluster_record<protocol::MetaBrokerData>(in, arena));
    cluster->brokers.insert_or_assign(broker.id, decode_registration(broker));
    cluster->last_broker_epoch = std::max(cluster->last_broker_epoch, broker.epoch);
  } else if (type == MetadataType::kBrokerRemoved) {
    TRY(const auto removal, decode_cluster_record<protocol::MetaBrokerRemovedData>(in, arena));
    cluster->brokers.erase(removal.id);
  } else if (type == MetadataType::kController) {
    TRY(const auto controller, decode_cluster_record<protocol::MetaControllerData>(in, arena));
    cluster->controller = controller.id;
    cluster->last_broker_epoch = std::max(cluster->last_broker_epoch, controller.last_broker_epoch);
  } else if (type == MetadataType::kFeatureLevel) {
    TRY(const auto stored, decode_cluster_record<protocol::MetaFeatureLevelData>(in, arena));
    cluster->level = std::max(cluster->level, FeatureLevel{stored.level});
    if (cluster->level > kSupportedFeatureLevel) return make_error_code(protocol::Errc::unsupported_version);
  } else if (type == MetadataType::kFeature) {
    TRY(const auto stored, decode_cluster_record<protocol::MetaFeatureData>(in, arena));
    const Feature* const feature = find_feature(stored.name);
    if (feature == nullptr || stored.level < feature->level_min || stored.level > feature->level_max)
      return make_error_code(protocol::Errc::unsupported_version);
    cluster->updated_features.insert_or_assign(std::string(stored.name), stored.level);
    cluster->feature_update_count = stored.update_count;
  } else {
    TRY(const auto defaults, decode_cluster_record<protocol::MetaReplicationDefaultsData>(in, arena));
    TRY(const ReplicationMode mode, decode_enumerator(defaults.mode, ReplicationMode::kMajority));
    image.replication_defaults = std::make_shared<const ReplicationPolicy>(
        ReplicationPolicy{mode, defaults.min_isr, defaults.fsync, defaults.unclean_election});
  }
  image.cluster = std::move(cluster);
  return protocol::ok();
}

protocol::Result<std::optional<TopicImage>> replay_partitions(protocol::Reader& in, const MetadataImage& image) {
  protocol::Arena arena;
  TRY(const auto stored, decode_cluster_record<protocol::MetaPartitionsData>(in, arena));
  const TopicImage* const before = image.find(stored.topic_id);
  if (before == nullptr) return std::optional<TopicImage>();
  std::optional<TopicImage> topic = *before;
  for (const StoredGroup& group : stored.groups) {
    TRY(const PartitionTable::Pointer partition, decode_group(group));
    for (const std::int32_t index : group.indexes) {
      if (index < 0 || index >= topic->partition_count) return make_error_code(protocol::Errc::malformed);
      topic->partitions.set(index, partition);
    }
  }
  return topic;
}

}  // namespace braid::broker

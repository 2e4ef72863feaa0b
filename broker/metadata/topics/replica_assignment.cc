#include "broker/metadata/topics/replica_assignment.h"

#include <algorithm>
#include <map>

#include "broker/cluster/controller/placement.h"
#include "broker/metadata/cordoning.h"
#include "broker/metadata/limits.h"
#include "broker/metadata/partition_changes.h"

namespace braid::broker {
namespace {

BrokerIds active_brokers_except(const MetadataImage& image, const BrokerIds& excluded) {
  BrokerIds active = image.clustered() ? image.cluster->active_brokers() : BrokerIds{image.node_id};
  std::erase_if(active, [&](BrokerId id) { return has_broker(excluded, id); });
  return active;
}

}  // namespace

BrokerIds registered_brokers(const MetadataImage& image) {
  if (!image.clustered()) return {image.node_id};
  BrokerIds ids;
  ids.reserve(image.cluster->brokers.size());
  for (const auto& entry : image.cluster->brokers) ids.push_back(entry.first);
  return ids;
}

BrokerIds excluded_brokers(const MetadataImage& image, std::string_view name) {
  BrokerIds cordoned = cordoned_brokers(image);
  if (is_internal_topic(name) && active_brokers_except(image, cordoned).empty()) cordoned.clear();
  return cordoned;
}

std::size_t internal_replication_factor(const MetadataImage& image, std::string_view name) {
  std::string_view key = "offsets.topic.replication.factor";
  if (name == "__transaction_state") key = "transaction.state.log.replication.factor";
  if (name == "__share_group_state") key = "share.coordinator.state.topic.replication.factor";
  const std::int64_t configured = image.broker->integer(key);
  const std::size_t usable = active_brokers_except(image, excluded_brokers(image, name)).size();
  return std::clamp<std::size_t>(usable, 1, static_cast<std::size_t>(configured));
}

std::int64_t default_replication_factor(const MetadataImage& image, std::string_view name) {
  if (!image.clustered()) return 1;
  if (is_internal_topic(name)) return static_cast<std::int64_t>(internal_replication_factor(image, name));
  return image.broker->integer("default.replication.factor");
}

std::int64_t replication_factor_of(const MetadataImage& image, const TopicImage& topic) {
  const PartitionState* const state = image.stored_topic(topic).partitions.find(0);
  return state == nullptr ? 1 : std::ssize(target_replicas(*state));
}

std::optional<std::string> replication_factor_error(const MetadataImage& image, std::int64_t factor,
                                                    const BrokerIds& excluded) {
  if (!image.clustered()) {
    if (factor != 1) return "The replication factor must be 1 or -1, because the cluster has one broker.";
    if (!excluded.empty()) return "All log directories of the only broker are cordoned.";
    return std::nullopt;
  }
  if (factor < 1) return "The replication factor must be larger than 0, or -1 for default.replication.factor.";
  if (factor > std::ssize(image.cluster->brokers))
    return std::string("The replication factor of ")
        .append(std::to_string(factor))
        .append(" cannot be reached because only ")
        .append(std::to_string(image.cluster->brokers.size()))
        .append(" broker(s) are registered.");
  if (image.cluster->active_brokers().empty()) return "All brokers are fenced, shutting down or out of disk space.";
  if (factor > std::ssize(image.cluster->brokers) - std::ssize(excluded))
    return std::string("The replication factor of ")
        .append(std::to_string(factor))
        .append(" cannot be reached because ")
        .append(std::to_string(excluded.size()))
        .append(" of the registered brokers have all their log directories cordoned.");
  if (active_brokers_except(image, excluded).empty())
    return "All brokers are fenced, shutting down or out of disk space, or have all their log directories cordoned.";
  return std::nullopt;
}

std::optional<std::string> assignments_error(const MetadataImage& image, const std::vector<BrokerIds>& assignments,
                                             std::int64_t factor, const BrokerIds& excluded) {
  const BrokerIds registered = registered_brokers(image);
  const BrokerIds active = image.clustered() ? image.cluster->active_brokers() : registered;
  for (const BrokerIds& replicas : assignments) {
    if (auto error = assignment_error(replicas, registered)) return error;
    if (auto error = cordoned_replica_error(replicas, excluded)) return error;
    if (std::ssize(replicas) != factor)
      return std::string("Every partition must have as many replicas as the first, which has ")
          .append(std::to_string(factor))
          .append(".");
    if (std::ranges::find_first_of(replicas, active) == replicas.end())
      return "All brokers assigned to a partition are fenced, shutting down or out of disk space.";
  }
  return std::nullopt;
}

void append_new_partitions(const MetadataImage& image, const TopicImage& topic, const NewPartitions& added,
                           std::vector<MetadataRecord>& records) {
  if (!image.clustered() || topic.settings->view) return;
  const ReplicationPolicy policy = replication_policy(image, topic);
  const BrokerIds excluded = excluded_brokers(image, topic.name);
  // Continuing the rotation of earlier topics spreads many small topics as evenly as a large one.
  ReplicaPlacer placer(*image.cluster, image.partition_count, excluded);
  const auto factor = static_cast<std::size_t>(added.replication_factor);
  const std::size_t cycle = std::max<std::size_t>(active_brokers_except(image, excluded).size(), 1) *
                            static_cast<std::size_t>(std::max<std::int64_t>(added.replication_factor - 1, 1));
  const std::size_t period = (kPlacedPartitionsMin + cycle - 1) / cycle * cycle;
  std::map<BrokerIds, PartitionImage> by_replicas;
  std::vector<IndexedPartition> partitions;
  partitions.reserve(static_cast<std::size_t>(added.end - added.begin));
  for (std::int32_t index = added.begin; index < added.end; ++index) {
    const std::size_t number = partitions.size();
    if (added.assignments.empty() && number >= period) {
      partitions.emplace_back(index, partitions[number - period].second);
      continue;
    }
    const auto [entry, is_new] =
        by_replicas.try_emplace(added.assignments.empty() ? placer.place(factor) : added.assignments[number]);
    if (is_new) entry->second.state = initial_partition_state(entry->first, policy, *image.cluster);
    partitions.emplace_back(index, &entry->second);
  }
  append_partition_records(topic.id, partitions, records);
}

}  // namespace braid::broker

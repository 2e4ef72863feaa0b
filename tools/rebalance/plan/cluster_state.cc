#include "tools/rebalance/plan/cluster_state.h"

#include <algorithm>
#include <filesystem>

namespace braid::rebalance {

bool has(const BrokerIds& ids, BrokerId id) { return std::ranges::find(ids, id) != ids.end(); }

BrokerIds without(BrokerIds ids, const BrokerIds& excluded) {
  if (!excluded.empty()) std::erase_if(ids, [&](BrokerId id) { return has(excluded, id); });
  return ids;
}

bool same_brokers(const BrokerIds& a, const BrokerIds& b) { return std::ranges::is_permutation(a, b); }

std::string PartitionId::text() const { return topic + "-" + std::to_string(index); }

ConfigValue Configs::find(std::string_view key) const {
  const auto found = values.find(key);
  return found == values.end() ? ConfigValue{} : found->second;
}

std::string Configs::in_force(std::string_view key) const {
  const ConfigValue value = find(key);
  return value.own.value_or(value.inherited.value_or(""));
}

bool BrokerState::is_cordoned() const {
  // Kafka does not say whether an offline directory is cordoned.
  const auto is_open = [](const DirectoryState& directory) { return directory.online && !directory.cordoned; };
  return std::ranges::any_of(directories, &DirectoryState::cordoned) && std::ranges::none_of(directories, is_open);
}

const DirectoryState* BrokerState::find_directory(std::string_view path) const {
  const auto normal = [](std::string_view text) { return (std::filesystem::path(text) / "").lexically_normal(); };
  for (const DirectoryState& directory : directories)
    if (normal(directory.path) == normal(path)) return &directory;
  return nullptr;
}

bool PartitionState::is_moving() const {
  return is_reassigning() ||
         std::ranges::any_of(stored, [](const StoredReplica& each) { return !each.future_directory.empty(); });
}

bool PartitionState::is_under_replicated() const {
  return std::ranges::any_of(replicas, [this](BrokerId id) { return !has(isr, id) && !has(adding, id); });
}

std::int64_t PartitionState::bytes() const {
  std::int64_t largest = 0;
  for (const StoredReplica& each : stored) largest = std::max(largest, each.bytes);
  return largest;
}

const StoredReplica* PartitionState::stored_on(BrokerId broker) const {
  for (const StoredReplica& each : stored)
    if (each.broker == broker) return &each;
  return nullptr;
}

const PartitionState* ClusterState::find(const PartitionId& partition) const {
  const auto topic = topics.find(partition.topic);
  const auto index = static_cast<std::size_t>(partition.index);
  if (topic == topics.end() || index >= topic->second.partitions.size()) return nullptr;
  return &topic->second.partitions[index];
}

bool ClusterState::is_reachable(BrokerId broker) const {
  const auto found = brokers.find(broker);
  return found != brokers.end() && found->second.alive && found->second.described;
}

}  // namespace braid::rebalance

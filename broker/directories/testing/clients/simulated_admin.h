#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/directories/testing/clients/history.h"
#include "broker/directories/testing/machine/simulated_broker.h"

namespace braid::broker {

/// A directory as DescribeLogDirs shows it.
struct DescribedUse {
  std::set<NamedPartition> partitions;  // including internal ones
  std::int64_t bytes = 0;
  bool is_move_target = false;
};

/// The operator's requests, and the partitions that the operator wants to exist. For deterministic threads only.
class SimulatedAdmin {
 public:
  /// The references must outlive this object.
  SimulatedAdmin(SimulatedBroker& broker, History& history) : broker_(broker), history_(history) {}

  const std::set<NamedPartition>& partitions() const { return partitions_; }

  // These three take effect by the end of the next successful apply().
  void add_topic(std::int32_t partition_count, const TopicPolicy& policy);
  void add_partition(const std::string& topic);
  void remove_topic(const std::string& topic);
  /// Creates and deletes until the broker has the wanted partitions. Returns false if it must be called again.
  bool apply();

  /// Creates a topic that is not among partitions(), and that keeps its records. Returns whether it exists.
  bool create_quiet_topic(const std::string& topic, std::int32_t partition_count);
  /// These directories get no new partitions. Returns whether the setting was altered.
  bool cordon(const std::vector<std::string>& directories);

  /// Returns whether the move has begun.
  bool move(const NamedPartition& partition, const std::string& directory);
  /// A throttled move stops after its first step. Returns whether the setting was altered.
  bool throttle_moves(bool is_throttled);
  bool delete_records(const NamedPartition& partition, std::int64_t below);
  /// The same for several partitions, by index.
  bool delete_records(const std::string& topic, const std::map<std::int32_t, std::int64_t>& below);
  bool alter(const std::string& topic, const TopicPolicy& policy);
  /// By path. The broker must be running.
  std::map<std::string, DescribedUse> describe_directories();

 private:
  std::int32_t wanted_count(const std::string& topic) const;
  void create_topic(const std::string& name, std::int32_t partition_count);
  /// Nothing deletes the key. An empty `node` stands for the default of all brokers.
  bool alter_broker(std::string_view node, std::string_view key, std::optional<std::string_view> value);

  SimulatedBroker& broker_;
  History& history_;
  std::set<NamedPartition> partitions_;
  int topic_count_ = 0;  // including removed ones, whose names are not used again
};

}  // namespace braid::broker

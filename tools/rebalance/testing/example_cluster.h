#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <random>
#include <string>
#include <vector>

#include "tools/rebalance/plan/planner.h"

namespace braid::rebalance {

inline constexpr std::int64_t kMebibyte = 1 << 20;

/// Builds the state of a healthy cluster for tests.
struct ExampleCluster {
  ClusterState state;
  std::mt19937_64 random;

  explicit ExampleCluster(std::uint64_t seed = 1) : random(seed) {}

  int between(int least, int most) {
    return least + static_cast<int>(random() % static_cast<unsigned>(most - least + 1));
  }

  /// Ids begin with 1. The directories are /d0, /d1 and so on.
  BrokerId add_broker(const std::string& rack = "", int directories = 1) {
    const auto id = static_cast<BrokerId>(state.brokers.size() + 1);
    state.brokers[id].rack = rack;
    for (int i = 0; i < directories; ++i) add_directory(id);
    return id;
  }

  void add_brokers(int count, int racks = 1, int directories = 1) {
    for (int i = 0; i < count; ++i) add_broker("rack" + std::to_string(i % racks), directories);
  }

  void add_directory(BrokerId id) {
    std::vector<DirectoryState>& directories = state.brokers[id].directories;
    directories.push_back({"/d" + std::to_string(directories.size()), true, false, kMebibyte << 32, kMebibyte << 31});
  }

  /// Each broker uses its directories in turn.
  PartitionState& add_partition(const std::string& topic, const BrokerIds& replicas, std::int64_t bytes) {
    PartitionState& partition = state.topics[topic].partitions.emplace_back();
    partition = {.leader = replicas.front(), .replicas = replicas, .isr = replicas};
    for (const BrokerId id : replicas) {
      const std::vector<DirectoryState>& directories = state.brokers[id].directories;
      partition.stored.push_back({id, directories[placed[id]++ % directories.size()].path, bytes});
    }
    return partition;
  }

  /// Places replicas on consecutive brokers, as a controller does, or on any.
  void add_topic(const std::string& name, int partitions, int factor, const std::function<std::int64_t()>& size,
                 bool at_random = false) {
    BrokerIds ids;
    ids.reserve(state.brokers.size());
    for (const auto& [id, seen] : state.brokers) ids.push_back(id);
    std::rotate(ids.begin(), ids.begin() + between(0, static_cast<int>(ids.size()) - 1), ids.end());
    for (int i = 0; i < partitions; ++i) {
      std::rotate(ids.begin(), ids.begin() + 1, ids.end());
      if (at_random) std::shuffle(ids.begin(), ids.end(), random);
      add_partition(name, {ids.begin(), ids.begin() + factor}, size());
    }
  }

  void add_topic(const std::string& name, int partitions, int factor, std::int64_t bytes, bool at_random = false) {
    add_topic(name, partitions, factor, [bytes] { return bytes; }, at_random);
  }

  void stop_broker(BrokerId id) {
    state.brokers[id].alive = state.brokers[id].described = false;
    state.brokers[id].directories.clear();
    for (auto& [name, topic] : state.topics) {
      for (PartitionState& partition : topic.partitions) {
        std::erase(partition.isr, id);
        std::erase_if(partition.stored, [id](const StoredReplica& stored) { return stored.broker == id; });
        if (partition.leader == id) partition.leader = partition.isr.empty() ? kNoBroker : partition.isr.front();
      }
    }
  }

  /// Makes the moves happen at once.
  void apply(const Plan& plan) {
    for (const Move& move : plan.moves) {
      std::vector<PartitionState>& partitions = state.topics[move.partition.topic].partitions;
      PartitionState& partition = partitions[static_cast<std::size_t>(move.partition.index)];
      PartitionState after{.leader = move.to.front(), .replicas = move.to};
      for (const BrokerId id : move.to) {
        if (!state.brokers[id].alive) continue;
        const StoredReplica* const stored = partition.stored_on(id);
        std::string path = stored != nullptr ? stored->directory : state.brokers[id].directories.front().path;
        for (const DirectoryMove& each : move.directories)
          if (each.broker == id) path = each.to;
        after.isr.push_back(id);
        after.stored.push_back({id, path, partition.bytes()});
      }
      partition = after;
    }
  }

  std::map<BrokerId, std::size_t> placed;
};

}  // namespace braid::rebalance

#pragma once

#include <gtest/gtest.h>

#include <set>

#include "tools/rebalance/execution/execution.h"
#include "tools/rebalance/testing/example_cluster.h"

namespace braid::rebalance {

/// A cluster that serves the requests of an Execution, and copies a mebibyte per replica in each second.
struct SimulatedCluster : ExampleCluster {
  using ExampleCluster::ExampleCluster;

  double now = 0;
  int fault_percent = 0;  // of requests that a changing controller refuses, and as many whose responses are lost
  BrokerIds down;
  bool expects_throttles = true;
  std::size_t moving_max = 0;  // the most that moved at the same time
  std::vector<std::string> notices;

  ClusterState observe(const std::set<std::string>* watched = nullptr) const {
    ExampleCluster seen;
    seen.state = state;
    if (watched != nullptr)
      std::erase_if(seen.state.topics, [&](const auto& each) { return !watched->contains(each.first); });
    for (const BrokerId id : down) {
      seen.stop_broker(id);
      seen.state.brokers[id].configs = {};
    }
    return seen.state;
  }

  /// Returns whether the execution has finished. `before_step` gets the number of each step.
  bool drive(Execution& execution, int steps_max = 2000, const std::function<void(int)>& before_step = {}) {
    for (int step = 0; step < steps_max && !execution.is_finished(); ++step) {
      if (before_step) before_step(step);
      const std::set<std::string> watched = execution.watched_topics();
      const Actions actions = execution.step(observe(step == 0 ? nullptr : &watched), now);
      for (const std::string& notice : execution.take_notices()) notices.push_back(notice);
      if (!execution.is_finished()) perform(actions, execution);
      pass_second();
    }
    return execution.is_finished();
  }

  Configs& configs_of(const ConfigKey& key) {
    return key.broker == kNoBroker ? state.topics.at(key.topic).configs : state.brokers.at(key.broker).configs;
  }

  /// All dynamic values.
  std::map<std::string, std::string> settings() const {
    std::map<std::string, std::string> all;
    const auto add = [&](const std::string& owner, const Configs& configs) {
      for (const auto& [key, value] : configs.values)
        if (value.own) all[std::string(owner).append(" ").append(key)] = *value.own;
    };
    for (const auto& [name, topic] : state.topics) add(name, topic.configs);
    for (const auto& [id, seen] : state.brokers) add(std::to_string(id), seen.configs);
    return all;
  }

  PartitionState& at(const PartitionId& id) {
    return state.topics.at(id.topic).partitions.at(static_cast<std::size_t>(id.index));
  }

  void reassign(const Reassignment& request) {
    PartitionState& partition = at(request.partition);
    const BrokerIds original = partition.original();
    const BrokerIds target = request.replicas.value_or(original);
    partition.adding = without(target, original);
    partition.removing = without(original, target);
    partition.replicas = target;
    partition.replicas.insert(partition.replicas.end(), partition.removing.begin(), partition.removing.end());
    drop_unassigned(partition);
  }

  void pass_second() {
    now += 1;
    std::size_t moving = 0;
    for (auto& [name, topic] : state.topics) {
      for (std::size_t index = 0; index < topic.partitions.size(); ++index) {
        if (topic.partitions[index].is_moving()) ++moving;
        copy(topic.partitions[index]);
      }
    }
    moving_max = std::max(moving_max, moving);
  }

 private:
  Outcome<> attempt(const std::function<void()>& change) {
    const int roll = between(0, 99);
    if (roll >= fault_percent) change();
    if (roll < 2 * fault_percent) return Failure{"no response", true};
    return {};
  }

  void perform(const Actions& actions, Execution& execution) {
    const auto report = [&](const PartitionId& id, const Outcome<>& outcome) {
      if (outcome.has_error()) execution.on_error(id, outcome.error());
    };
    for (const ConfigChange& each : actions.configs) {
      EXPECT_FALSE(has(down, each.key.broker));
      execution.on_response(each,
                            attempt([&] { configs_of(each.key).values[std::string(each.key.name)].own = each.value; }));
    }
    for (const DirectoryRequest& each : actions.directories)
      report(each.partition, attempt([&] { change_directory(each); }));
    for (const Reassignment& each : actions.reassignments) {
      if (each.replicas && expects_throttles) expect_throttled(each);
      report(each.partition, attempt([&] { reassign(each); }));
    }
    for (const PartitionId& id : actions.elections)
      report(id, attempt([&] { at(id).leader = at(id).replicas.front(); }));
  }

  void expect_throttled(const Reassignment& request) {
    const std::string list = state.topics.at(request.partition.topic).configs.in_force(kFollowerReplicasKey);
    for (const BrokerId id : without(*request.replicas, at(request.partition).replicas)) {
      const std::string entry = "," + std::to_string(request.partition.index) + ":" + std::to_string(id) + ",";
      EXPECT_TRUE(list == "*" || ("," + list + ",").find(entry) != std::string::npos) << list;
      EXPECT_NE(state.brokers.at(id).configs.in_force(kFollowerRateKey), "");
    }
  }

  void change_directory(const DirectoryRequest& request) {
    for (StoredReplica& stored : at(request.partition).stored) {
      if (stored.broker != request.broker || stored.future_directory == request.path) continue;
      stored.future_directory = stored.directory == request.path ? "" : request.path;
      stored.future_bytes = 0;
      EXPECT_TRUE(stored.future_directory.empty() || !expects_throttles ||
                  !state.brokers.at(request.broker).configs.in_force(kDirectoryRateKey).empty());
    }
  }

  static void drop_unassigned(PartitionState& partition) {
    std::erase_if(partition.isr, [&](BrokerId id) { return !has(partition.replicas, id); });
    std::erase_if(partition.stored, [&](const StoredReplica& each) { return !has(partition.replicas, each.broker); });
    if (!has(partition.isr, partition.leader)) partition.leader = partition.isr.at(0);
  }

  void copy(PartitionState& partition) {
    const std::int64_t size = partition.bytes();
    for (const BrokerId id : without(partition.adding, down))
      if (partition.stored_on(id) == nullptr) partition.stored.push_back({id, "/d0"});
    for (StoredReplica& stored : partition.stored) {
      if (has(down, stored.broker)) continue;
      stored.bytes = std::min(stored.bytes + kMebibyte, size);
      if (stored.bytes == size && !has(partition.isr, stored.broker)) partition.isr.push_back(stored.broker);
      if (stored.future_directory.empty()) continue;
      stored.future_bytes += kMebibyte;
      if (stored.future_bytes >= size) stored = {stored.broker, stored.future_directory, stored.bytes};
    }
    if (!partition.is_reassigning() || !without(partition.adding, partition.isr).empty()) return;
    partition.replicas = partition.target();
    partition.adding = partition.removing = {};
    drop_unassigned(partition);
  }
};

}  // namespace braid::rebalance

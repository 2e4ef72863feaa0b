#include "tools/rebalance/plan/health.h"

#include <fmt/core.h>

#include <algorithm>

#include "tools/rebalance/plan/limits.h"
#include "tools/rebalance/plan/wording.h"

namespace braid::rebalance {
namespace {

void add_sentence(std::vector<std::string>& sentences, std::string_view text, const std::vector<PartitionId>& about) {
  if (!about.empty()) sentences.push_back(fmt::format("{}: {}.", text, some_partitions(about)));
}

void add_broker_problems(std::vector<std::string>& problems, BrokerId id, const BrokerState& seen) {
  if (!seen.registered) {
    problems.push_back(fmt::format("Broker {} has replicas, but is not registered.", id));
  } else if (!seen.alive) {
    problems.push_back(fmt::format("Broker {} is down.", id));
  }
  for (const DirectoryState& directory : seen.directories) {
    if (!directory.online) {
      problems.push_back(fmt::format("Directory {} of broker {} is offline.", directory.path, id));
    } else if (directory.usable_bytes >= 0 &&
               directory.usable_bytes < std::min(directory.total_bytes / 100, kFullBelowBytes)) {
      problems.push_back(fmt::format("Directory {} of broker {} has only {} free.", directory.path, id,
                                     byte_text(directory.usable_bytes)));
    }
  }
}

}  // namespace

Health assess_health(const ClusterState& state) {
  Health health;
  for (const Failure& gap : state.gaps) {
    if (gap.retriable) {
      health.problems.push_back("A part of the cluster does not respond: " + gap.message);
    } else {
      health.unknown.push_back(gap.message);
    }
  }
  for (const auto& [id, seen] : state.brokers) add_broker_problems(health.problems, id, seen);
  const auto is_down = [&](BrokerId id) { return state.brokers.contains(id) && !state.brokers.at(id).alive; };
  std::vector<PartitionId> waiting;  // in `async` mode, the ISR keeps a leader that is down
  for (const auto& [name, topic] : state.topics) {
    std::int32_t index = 0;
    for (const PartitionState& partition : topic.partitions) {
      if (partition.leader == kNoBroker) {
        health.offline.push_back({name, index});
      } else if (std::ranges::any_of(partition.isr, is_down)) {
        health.under_replicated.push_back({name, index});
        waiting.push_back({name, index});
      } else if (partition.is_under_replicated()) {
        health.under_replicated.push_back({name, index});
      }
      ++index;
    }
  }
  std::ranges::sort(health.offline, is_listed_before);
  std::ranges::sort(health.under_replicated, is_listed_before);
  add_sentence(health.problems, "These partitions are offline", health.offline);
  std::ranges::sort(waiting, is_listed_before);
  add_sentence(health.problems, "Writes to these partitions wait for a broker that is down", waiting);
  add_sentence(health.problems, "These partitions are under-replicated", health.under_replicated);
  return health;
}

std::vector<std::string> losses_without(const ClusterState& state, BrokerId broker) {
  std::vector<PartitionId> only;
  std::vector<PartitionId> newest;
  std::vector<PartitionId> spare;
  for (const auto& [name, topic] : state.topics) {
    std::int32_t index = -1;
    for (const PartitionState& partition : topic.partitions) {
      ++index;
      if (!has(partition.replicas, broker)) continue;
      const bool has_other = partition.leader != kNoBroker && !without(partition.isr, {broker}).empty();
      (partition.original() == BrokerIds{broker} && !has_other ? only
       : has_other                                             ? spare
                                                               : newest)
          .push_back({name, index});
    }
  }
  std::vector<std::string> losses;
  add_sentence(losses, "These partitions lose their only replica, and with it all records", only);
  add_sentence(losses, "These partitions have no other live replica in sync, and may lose their newest records",
               newest);
  add_sentence(losses, "These partitions lack a replica until the broker is drained", spare);
  return losses;
}

}  // namespace braid::rebalance

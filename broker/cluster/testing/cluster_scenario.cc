#include "broker/cluster/testing/cluster_scenario.h"

#include <fmt/format.h>

#include <array>
#include <chrono>

namespace braid::broker {

ClusterScenario ClusterScenario::draw(storage::SplitMix& random) {
  constexpr std::array kModes = {"sync", "sync", "sync", "sync", "majority", "majority", "majority", "async"};
  ClusterScenario drawn;
  drawn.broker_count = random.chance(1, 5) ? 5 : 3;
  drawn.layout = random.chance(1, 2) ? "commitlog" : "partition";
  drawn.replication_mode = kModes.at(random.below(kModes.size()));
  drawn.flush_mode = random.chance(1, 5) ? "async" : "sync";
  // These are the timeouts that failover.md recommends.
  if (random.chance(1, 3)) drawn.timeouts = {std::chrono::seconds(6), std::chrono::seconds(2)};
  drawn.cpu_count = random.chance(1, 2) ? 2 : 4;
  return drawn;
}

std::string ClusterScenario::text() const {
  return fmt::format("{} brokers on {} CPUs, {}, replication.mode={}, flush.mode={}, request.timeout.ms={}",
                     broker_count, cpu_count, layout, replication_mode, flush_mode, timeouts.request.count());
}

BrokerProperties ClusterScenario::broker_properties() const {
  const std::string check_ms = std::to_string(kClusterRetentionCheckInterval.count());
  return {{"storage.layout", layout},
          {"replication.mode", replication_mode},
          {"flush.mode", flush_mode},
          {"min.insync.replicas", "2"},
          {"offsets.topic.num.partitions", std::to_string(broker_count)},
          {"transaction.state.log.num.partitions", std::to_string(broker_count)},
          // Only the operator moves leaders back, so that any other move of a healthy cluster is a violation.
          {"auto.leader.rebalance.enable", "false"},
          // Small buffers and short intervals keep a run cheap.
          {"commitlog.file.bytes", "1048576"},
          {"commitlog.tail.bytes", "1048576"},
          {"log.segment.bytes", "1048576"},
          {"log.initial.task.delay.ms", "1000"},
          {"log.retention.check.interval.ms", check_ms},
          {"group.initial.rebalance.delay.ms", "0"},
          {"transaction.abort.timed.out.transaction.cleanup.interval.ms", "1000"}};
}

}  // namespace braid::broker

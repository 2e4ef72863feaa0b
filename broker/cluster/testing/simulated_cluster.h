#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "broker/cluster/testing/clients/cluster_admin.h"
#include "broker/cluster/testing/clients/consumer_history.h"
#include "broker/cluster/testing/cluster_scenario.h"
#include "broker/cluster/testing/machines/broker_machine.h"
#include "broker/cluster/testing/machines/simulated_etcd.h"

namespace braid::broker {

// The copiers read the first topic and write the second, which the group reads. Both keep their records.
inline constexpr const char* kSourceTopic = "source";
inline constexpr const char* kCopiesTopic = "copies";
/// Its records expire within an episode.
inline constexpr const char* kBriefTopic = "brief";
/// Its records expire only in a long fault.
inline constexpr const char* kDailyTopic = "daily";

/// The machines of a run, the operator, and what the clients were promised.
struct SimulatedCluster {
  /// Starts etcd and the brokers.
  SimulatedCluster(ClusterScenario drawn, std::uint64_t seed);

  /// Creates the four topics and the internal ones.
  void create_topics();
  /// Waits until every replica is in sync. Nothing after a violation.
  std::optional<DescribedPartitions> settle();

  const ClusterScenario scenario;
  storage::SplitMix random;
  MemoryNetwork network{random.next()};
  SimulatedEtcd etcd{network, random.next()};
  std::map<HostId, BrokerMachine> machines;

  /// The calendar's "broker" is the cluster, because a gap in time belongs to the cluster.
  Calendar calendar{kClusterGraceMs};
  History history{calendar};
  ConsumerHistory consumers;
  ProgressWatch progress;
  const ClientContext context{scenario.broker_count, scenario.timeouts, history, progress, random};
  std::vector<NamedPartition> partitions;  // of the four topics

  // The main thread acts as the operator.
  SimulatedProcess operator_process{"operator", network, kClientHost};
  NetworkClient client{operator_process, context};
  ClusterAdmin admin{client};
};

}  // namespace braid::broker

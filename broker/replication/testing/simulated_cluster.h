#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string_view>

#include "broker/cluster/controller/leadership.h"
#include "broker/replication/testing/simulated_broker.h"
#include "broker/replication/testing/simulated_world.h"

namespace braid::broker {

/// Brokers together with what keeps them running: leases, the controller, reconnects and restarts.
class SimulatedCluster {
 public:
  SimulatedCluster(std::uint64_t seed, bool trace, bool is_tiered);

  /// Lets a little time pass, and checks the metadata against the logs.
  void step();
  void commit(std::size_t partition, const LeadershipDecision& decision);
  /// Commits a new version of the metadata, in which the caller changes this broker.
  BrokerStatus& change_status(BrokerId id) { return world.metadata.emplace_back(metadata()).brokers[id]; }
  /// The broker can store neither records nor metadata, and gives up its lease.
  void hang_disk(BrokerId id, protocol::Instant until);
  /// Separates these brokers from the others, but not from etcd.
  void cut(const BrokerIds& side, protocol::Instant until);
  void trace(const char* event, BrokerId id) const;

  const SimulatedMetadata& metadata() const { return world.metadata.back(); }
  const PartitionState& state(std::size_t partition) const { return metadata().partitions[partition]; }
  SimulatedBroker& broker(BrokerId id) { return brokers[static_cast<std::size_t>(id)]; }
  /// Whether the partition's state reflects everything that has happened to this broker's disk.
  bool is_known(std::size_t partition, BrokerId id);
  std::string_view violation() const;
  ReplicationPolicy random_policy();
  BrokerIds random_replicas();

  SimulatedWorld world;
  std::deque<SimulatedBroker> brokers;
  PerPartition<ReplicationPolicy> policies;
  PerBroker<protocol::Instant> lease_lost_until;
  protocol::Instant etcd_down_until;
  protocol::Instant controller_down_until;
  std::uint64_t election_count = 0;
  bool starts_at_level_0 = false;

 private:
  void supervise(SimulatedBroker& each);
  bool can_connect(BrokerId caller, BrokerId callee);
  void reconnect();
  void probe();
  void commit_proposals();
  void check_join(std::size_t partition, BrokerId id);
  void check_election(std::size_t partition, const PartitionState& before);
  void check_copies(std::size_t partition);
  void trace_state(std::size_t partition);

  const bool trace_;
};

}  // namespace braid::broker

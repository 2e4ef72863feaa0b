#pragma once

#include <chrono>
#include <list>

#include "broker/cluster/testing/fault_plan.h"
#include "broker/cluster/testing/simulated_cluster.h"

namespace braid::broker {

/// Carries out the fault plan of one episode.
class ClusterFaults {
 public:
  /// The references must outlive this object.
  ClusterFaults(SimulatedCluster& cluster, const FaultPlan& plan) : cluster_(cluster), plan_(plan) {}

  /// Lets the days of the plan's long fault pass. No client may be running.
  void skip_long_fault();
  /// Returns when the last fault has ended, or after a violation.
  void inject();

 private:
  void begin(const ClusterFault& fault);
  void crash_all();
  void reassign_partitions();
  void apply_faults_at(std::chrono::milliseconds time);
  void apply(const ClusterFault& fault, std::map<HostId, MachineState>& states);
  void damage_links_to_peers(HostId broker, MemoryNetwork::LinkState state);

  SimulatedCluster& cluster_;
  const FaultPlan& plan_;
  std::list<SimulatedProcess> operators_;
  std::set<HostId> down_since_outage_;
};

}  // namespace braid::broker

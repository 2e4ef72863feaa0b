#pragma once

#include <functional>
#include <list>
#include <string>

#include "broker/cluster/testing/clients/transactional_copier.h"
#include "broker/cluster/testing/simulated_cluster.h"

namespace braid::broker {

/// The applications of a cluster, each in a process of its own. Destroying this object kills them.
class ClusterLoad {
 public:
  /// The cluster must outlive this object.
  explicit ClusterLoad(SimulatedCluster& cluster);
  ~ClusterLoad();
  ClusterLoad(const ClusterLoad&) = delete;
  ClusterLoad& operator=(const ClusterLoad&) = delete;

  static CopyTask copy_task(std::int32_t partition);

 private:
  void start(std::string name, const std::function<void(SimulatedProcess&)>& application);
  void run_copier_once(std::optional<SimulatedProcess>& process, const CopyTask& task);
  void watch_log_starts(SimulatedProcess& process);

  SimulatedCluster& cluster_;
  std::list<std::optional<SimulatedProcess>> copiers_;
  std::list<SimulatedProcess> processes_;  // they restart the copiers, so they are killed first
};

}  // namespace braid::broker

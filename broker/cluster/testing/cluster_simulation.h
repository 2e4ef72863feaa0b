#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "broker/cluster/testing/fault_plan.h"
#include "broker/directories/testing/machine/forked_run.h"

/// A seeded simulation of a cluster of real brokers: docs/internals/decisions/cluster_simulation.md.
namespace braid::broker {

/// What a seed decides before its run begins. Unlike the course of the run, it is the same in every build.
struct ClusterRun {
  static ClusterRun draw(std::uint64_t seed, std::size_t episode_count);
  std::string text() const;

  std::uint64_t seed = 0;
  ClusterScenario scenario;
  std::vector<FaultPlan> episodes;
};

/// Does one run in a child process. The same run gives the same journal. The caller must have one thread.
SimulationOutcome simulate_cluster(const ClusterRun& run);

}  // namespace braid::broker

#include "broker/cluster/testing/cluster_simulation.h"

#include <fmt/format.h>

#include <chrono>

#include "broker/cluster/testing/cluster_audit.h"
#include "broker/cluster/testing/cluster_faults.h"
#include "broker/cluster/testing/cluster_load.h"
#include "broker/directories/testing/machine/journal.h"

namespace braid::broker {
namespace {

constexpr std::chrono::seconds kClusterRunCpuTimeMax{600};
/// The progress watch reports a pause long before this.
constexpr std::chrono::minutes kResumeWaitMax{2};
/// Leaves records that could expire, and transactions that are open.
constexpr std::chrono::seconds kLoadBeforeLongFault{2};

void run_load_for(SimulatedCluster& cluster, std::chrono::seconds duration) {
  const ClusterLoad load(cluster);
  pass_time(duration);
}

void run_load_with_faults(SimulatedCluster& cluster, const FaultPlan& plan) {
  ClusterFaults faults(cluster, plan);
  if (plan.faults.front().is_long()) {
    run_load_for(cluster, kLoadBeforeLongFault);
    faults.skip_long_fault();
  }
  const ClusterLoad load(cluster);
  faults.inject();
  poll_until([&] { return cluster.progress.has_resumed() || has_violations(); }, kResumeWaitMax);
  audit_calm(cluster);
}

/// Ends at the first violation, because later ones would mostly follow from it.
[[noreturn]] void run_cluster(const ClusterRun& run) {
  BrokerProcess::prepare_program(run.scenario.cpu_count);
  SimulatedCluster cluster(run.scenario, ~run.seed);
  cluster.create_topics();
  for (const FaultPlan& plan : run.episodes) {
    if (!cluster.settle()) break;
    count_event("episodes");
    run_load_with_faults(cluster, plan);
    if (!has_violations()) audit_contents(cluster);
    write_tallies();
  }
  end_forked_run();
}

}  // namespace

ClusterRun ClusterRun::draw(std::uint64_t seed, std::size_t episode_count) {
  storage::SplitMix random(seed);
  ClusterRun run{seed, ClusterScenario::draw(random), {}};
  while (run.episodes.size() < episode_count) run.episodes.push_back(FaultPlan::draw(run.scenario, random));
  return run;
}

std::string ClusterRun::text() const {
  std::string text = fmt::format("seed {}: {}\n", seed, scenario.text());
  for (std::size_t number = 1; const FaultPlan& plan : episodes) {
    for (const ClusterFault& fault : plan.faults)
      text += fmt::format("  episode {}, {}: {}\n", number, fault.name(), fault.text());
    ++number;
  }
  return text;
}

SimulationOutcome simulate_cluster(const ClusterRun& run) {
  return run_forked(run.seed, kClusterRunCpuTimeMax, [&] { run_cluster(run); });
}

}  // namespace braid::broker

#include "broker/replication/testing/simulation.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <vector>

#include "broker/replication/testing/fault_injector.h"
#include "broker/replication/testing/lasting_fault.h"
#include "broker/replication/testing/partial_failure.h"
#include "broker/replication/testing/simulated_cluster.h"
#include "broker/replication/testing/simulated_tiering.h"

namespace braid::broker {
namespace {

constexpr int kFaultSteps = 700;
constexpr int kFaultDurationSteps = 130;  // no fault lasts longer
constexpr int kRecoveryStepsMax = 3000;
constexpr int kIdleSteps = 50;
constexpr int kLastingFaultPercent = 30;
constexpr int kPartialFailurePercent = 50;

class Simulation {
 public:
  Simulation(std::uint64_t seed, bool trace, bool is_tiered) : cluster_(seed, trace, is_tiered) {
    if (is_tiered) tiering_.emplace(cluster_);
  }

  std::string_view run(SimulationCounts& counts) {
    FaultInjector injector(cluster_);
    const int fault_percent = world_.random.between(world_.has_retention ? 2 : 1, world_.has_retention ? 10 : 6);
    for (int i = 0; i < kFaultSteps + kFaultDurationSteps && cluster_.violation().empty(); ++i) {
      world_.has_faults = i < kFaultSteps;
      if (world_.has_faults && world_.random.percent(fault_percent)) {
        injector.inject();
        ++counts.faults;
      }
      step();
    }
    std::string_view failure = recover();
    if (tiering_ && failure.empty()) failure = finish_tiering(counts);
    counts.elections += cluster_.election_count;
    for (const SafetyChecker& checker : world_.checkers) counts.committed_batches += checker.committed_count();
    return cluster_.violation().empty() ? failure : cluster_.violation();
  }

 private:
  void step() {
    cluster_.step();
    if (tiering_) tiering_->step();
  }

  std::string_view finish_tiering(SimulationCounts& counts) {
    const auto is_uploaded = [&](std::size_t partition) {
      return is_healthy(partition) && tiering_->is_uploaded(partition);
    };
    if (!run_until(is_uploaded)) return "uploads or deletions did not catch up";
    counts.uploads += tiering_->upload_count();
    counts.deleted_objects += tiering_->deleted_count();
    return tiering_->delete_topics();
  }

  std::string_view recover() {
    if (!run_until([&](std::size_t partition) { return is_healthy(partition); })) return "the cluster did not recover";
    PerPartition<storage::Offset> ends;
    for (std::size_t partition = 0; partition < ends.size(); ++partition)
      ends[partition] = leader(partition).log(partition).end;
    const auto commits = [&](std::size_t partition) {
      return is_healthy(partition) && leader(partition).watermarks(partition).high_watermark > ends[partition];
    };
    if (!run_until(commits)) return "no new record was committed";
    if (world_.random.percent(kLastingFaultPercent)) {
      if (const std::string_view failure = survive_lasting_fault(cluster_); !failure.empty()) return failure;
      if (!run_until(commits)) return "the cluster did not recover from a lasting fault";
    } else if (!tiering_ && world_.random.percent(kPartialFailurePercent)) {
      if (const std::string_view failure = survive_partial_failure(cluster_); !failure.empty()) return failure;
      if (!run_until(commits)) return "the cluster did not recover from a partial failure";
    }

    world_.has_clients = false;
    idle_steps_ = 0;
    if (!run_until([&](std::size_t partition) { return is_healthy(partition) && idle_steps_ >= kIdleSteps; }))
      return "the cluster did not become idle";
    for (std::size_t partition = 0; partition < kSimulatedPartitions; ++partition)
      for (const BrokerId id : cluster_.state(partition).replicas)
        if (!equals_leader(partition, cluster_.broker(id))) return "replicas differ at the end";
    return {};
  }

  /// Work resumes when the other end notices it.
  bool has_half_closed_stream() {
    for (BrokerId first = 0; first < world_.broker_count; ++first)
      for (BrokerId second = 0; second < first; ++second)
        if (world_.links[first][second].open != world_.links[second][first].open) return true;
    return false;
  }

  int count_damaged_replicas() {
    int count = 0;
    for (std::size_t partition = 0; partition < kSimulatedPartitions; ++partition)
      for (const BrokerId id : cluster_.state(partition).replicas)
        count += cluster_.broker(id).is_damaged(partition) ? 1 : 0;
    return count;
  }

  /// Runs until the condition holds for all partitions at once. Damaged replicas are repaired one after another, each
  /// by a copy of a log that keeps growing, so every repair restarts the time limit.
  bool run_until(const auto& condition) {
    int fewest_damaged = count_damaged_replicas();
    for (int i = 0; i < kRecoveryStepsMax && cluster_.violation().empty(); ++i) {
      const std::uint64_t work_count = world_.work_count;
      step();
      if (fewest_damaged > 0 && count_damaged_replicas() < fewest_damaged) {
        fewest_damaged = count_damaged_replicas();
        i = 0;
      }
      idle_steps_ = world_.work_count == work_count && !has_half_closed_stream() ? idle_steps_ + 1 : 0;
      bool holds = true;
      for (std::size_t partition = 0; partition < kSimulatedPartitions; ++partition) {
        replace_lost_async_leader(partition);
        holds = holds && condition(partition);
      }
      if (holds) return true;
    }
    return false;
  }

  /// The one situation that needs an operator.
  void replace_lost_async_leader(std::size_t partition) {
    const PartitionState& state = cluster_.state(partition);
    if (state.mode == ReplicationMode::kAsync && state.last_leader == kNoBroker &&
        state.votes.size() == state.replicas.size())
      cluster_.commit(partition, request_unclean_election(state, cluster_.policies[partition], cluster_.metadata()));
  }

  bool is_healthy(std::size_t partition) {
    const PartitionState& state = cluster_.state(partition);
    const ReplicationPolicy& policy = cluster_.policies[partition];
    const bool can_repair = state.replicas.size() > (state.mode == ReplicationMode::kMajority ? 2U : 1U);
    for (const BrokerId id : state.replicas) {
      if ((can_repair && cluster_.broker(id).is_damaged(partition)) || cluster_.metadata().brokers[id].stopping)
        return false;
    }
    return state.phase == PartitionPhase::kServing && state.isr.size() == state.replicas.size() &&
           state.adding.empty() && state.removing.empty() && state.mode == policy.mode && state.fsync == policy.fsync;
  }

  bool equals_leader(std::size_t partition, const SimulatedBroker& replica) {
    const SimulatedLog& expected = leader(partition).log(partition);
    const SimulatedLog& log = replica.log(partition);
    const auto retained = [&](const SimulatedLog& each) {
      std::vector<SimulatedBatch> batches;
      for (const SimulatedBatch& batch : each.from(log.start))
        if (!world_.checkers[partition].is_compacted(batch)) batches.push_back(batch);
      return batches;
    };
    world_.checkers[partition].exposed(log, log.start, log.end);
    world_.checkers[partition].check_view(log);
    const ReplicaWatermarks& watermarks = replica.watermarks(partition);
    return log.start >= expected.start && log.end == expected.end && watermarks.high_watermark == log.end &&
           watermarks.fully_replicated == log.end && retained(log) == retained(expected);
  }

  SimulatedBroker& leader(std::size_t partition) { return cluster_.broker(cluster_.state(partition).leader); }

  SimulatedCluster cluster_;
  SimulatedWorld& world_ = cluster_.world;
  std::optional<SimulatedTiering> tiering_;
  int idle_steps_ = 0;
};

}  // namespace

std::string_view simulate_cluster(std::uint64_t seed, bool trace, bool is_tiered, SimulationCounts& counts) {
  return Simulation(seed, trace, is_tiered).run(counts);
}

}  // namespace braid::broker

#include "broker/replication/testing/lasting_fault.h"

#include <cstddef>
#include <cstdint>

namespace braid::broker {
namespace {

enum class LastingFault : std::uint8_t { kFullDisk, kHungDisk, kIsolation, kNoNetwork };

constexpr int kFailoverStepsMax = 1000;
constexpr int kNoNetworkSteps = 200;  // longer than any leader waits before it resigns

void set_lasting_fault(SimulatedCluster& cluster, LastingFault fault, BrokerId victim, protocol::Instant until) {
  switch (fault) {
    case LastingFault::kFullDisk:
      cluster.broker(victim).stalls().batches = until;
      break;
    case LastingFault::kHungDisk:
      return cluster.hang_disk(victim, until);
    case LastingFault::kIsolation:
      return cluster.cut({victim}, until);
    case LastingFault::kNoNetwork:
      for (const SimulatedBroker& each : cluster.brokers) cluster.cut({each.id()}, until);
      break;
  }
}

bool must_stay_writable(const PartitionState& state, LastingFault fault, BrokerId victim) {
  if (!has_broker(state.replicas, victim)) return true;
  if (state.mode == ReplicationMode::kAsync && state.leader == victim && fault == LastingFault::kHungDisk) return false;
  const std::ptrdiff_t others = std::ssize(state.replicas) - 1;
  return state.unverified.empty() && (state.mode == ReplicationMode::kMajority ? others >= 2 : others >= state.min_isr);
}

bool fails_over(SimulatedCluster& cluster, LastingFault fault, BrokerId victim) {
  PerPartition<storage::Offset> targets;
  for (std::size_t partition = 0; partition < kSimulatedPartitions; ++partition) {
    const PartitionState& state = cluster.state(partition);
    if (must_stay_writable(state, fault, victim))
      targets[partition] = storage::Offset{cluster.broker(state.leader).log(partition).end.value + 1};
  }
  for (int i = 0; i < kFailoverStepsMax && cluster.violation().empty(); ++i) {
    cluster.step();
    bool reached = true;
    for (std::size_t partition = 0; partition < kSimulatedPartitions; ++partition)
      reached = reached && cluster.world.checkers[partition].committed_end() >= targets[partition];
    if (reached) return true;
  }
  return false;
}

bool keeps_its_leaders(SimulatedCluster& cluster) {
  const PerPartition<PartitionState> before = cluster.metadata().partitions;
  for (int i = 0; i < kNoNetworkSteps && cluster.violation().empty(); ++i) {
    cluster.step();
    for (std::size_t partition = 0; partition < kSimulatedPartitions; ++partition)
      if (cluster.state(partition).leader != before[partition].leader) return false;
  }
  return true;
}

}  // namespace

std::string_view survive_lasting_fault(SimulatedCluster& cluster) {
  const auto fault = static_cast<LastingFault>(cluster.world.random.between(0, 3));
  const BrokerId victim = cluster.state(0).leader;
  cluster.trace("lasting fault of kind", static_cast<BrokerId>(fault));
  set_lasting_fault(cluster, fault, victim, protocol::Instant::max());
  std::string_view failure;
  if (fault == LastingFault::kNoNetwork) {
    if (!keeps_its_leaders(cluster)) failure = "a leader resigned although no broker reaches another";
  } else if (!fails_over(cluster, fault, victim)) {
    failure = "one bad broker kept a partition down";
  }
  set_lasting_fault(cluster, fault, victim, cluster.world.now);
  return failure;
}

}  // namespace braid::broker

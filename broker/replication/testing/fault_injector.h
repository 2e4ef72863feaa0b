#pragma once

#include <cstddef>
#include <vector>

#include "broker/replication/testing/simulated_cluster.h"

namespace braid::broker {

/// Injects faults and operator actions. Each seed uses its own subset of them, which reaches deeper states than an even
/// mix. Most seeds never destroy the last copy of a committed record, and must then lose nothing.
class FaultInjector {
 public:
  explicit FaultInjector(SimulatedCluster& cluster);

  void inject();

 private:
  struct Target {
    SimulatedBroker& broker;
    std::size_t partition = 0;
    protocol::Instant until;
  };
  struct Fault {
    const char* name;
    int weight;
    void (*inject)(FaultInjector& self, const Target& target);
  };

  static std::vector<Fault> process_faults();
  static std::vector<Fault> restores();
  static std::vector<Fault> network_faults();
  static std::vector<Fault> operator_actions();

  void crash(SimulatedBroker& victim, SimulatedBroker::Exit how, protocol::Instant until);
  void restore(SimulatedBroker& victim, protocol::Instant until);
  bool has_other_copy(std::size_t partition, BrokerId victim);
  /// Whether a loss may be unknown to the controller, so that deleting another copy could delete the last one.
  bool may_have_hidden_loss(std::size_t partition);

  SimulatedCluster& cluster_;
  SeededRandom& random_;
  const bool destroys_last_copies_;
  std::vector<Fault> faults_;
};

}  // namespace braid::broker

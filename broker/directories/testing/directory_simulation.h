#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

/// A seeded simulation of a broker with three data directories: docs/internals/decisions/directory_simulation.md.
namespace braid::broker {

struct SimulationOutcome {
  std::string journal;                          // the broker's log, with the faults and violations between its lines
  std::vector<std::string> violations;          // the first of each invariant, and a crash
  std::map<std::string, std::uint64_t> counts;  // of faults and other events
};

/// Does one run in a child process. The same arguments give the same journal. The caller must have one thread.
SimulationOutcome simulate_directories(std::uint64_t seed, const std::string& layout,
                                       std::int32_t quiet_partition_count);

}  // namespace braid::broker

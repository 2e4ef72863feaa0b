#pragma once

#include <cstdint>
#include <string>

#include "broker/directories/testing/machine/forked_run.h"

/// A seeded simulation of a broker with three data directories: docs/internals/decisions/directory_simulation.md.
namespace braid::broker {

/// Does one run in a child process. The same arguments give the same journal. The caller must have one thread.
SimulationOutcome simulate_directories(std::uint64_t seed, const std::string& layout,
                                       std::int32_t quiet_partition_count);

}  // namespace braid::broker

#pragma once

#include <cstdint>
#include <string_view>

namespace braid::broker {

struct SimulationCounts {
  std::uint64_t faults = 0;
  std::uint64_t elections = 0;
  std::uint64_t committed_batches = 0;
  std::uint64_t uploads = 0;
  std::uint64_t deleted_objects = 0;
};

/// Runs a cluster of 3 or 5 brokers under faults, then without, until it is fully replicated and idle. Everything
/// follows from the seed. Returns the first violation of safety or progress, or an empty string. `trace` prints each
/// fault and metadata change. With `is_tiered`, the partitions also have a bucket.
std::string_view simulate_cluster(std::uint64_t seed, bool trace, bool is_tiered, SimulationCounts& counts);

}  // namespace braid::broker

#pragma once

#include <cstdint>
#include <filesystem>
#include <limits>

namespace braid::broker {

/// The CPUs and memory that a process may use.
struct ResourceLimits {
  std::int64_t cpu_count = std::numeric_limits<std::int64_t>::max();  // a fractional quota is rounded up
  std::int64_t memory_bytes = std::numeric_limits<std::int64_t>::max();
};

/// The tightest limits of this process's cgroup (v1 or v2) and its ancestors. `root` holds proc/ and sys/.
ResourceLimits read_cgroup_limits(const std::filesystem::path& root);

/// The tightest of the hardware, the CPU affinity, the cgroup and `ulimit -d` or `-v`.
ResourceLimits read_resource_limits();

}  // namespace braid::broker

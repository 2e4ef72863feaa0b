#pragma once

#include <cstdint>

namespace braid::broker {

/// What the metrics show of the threads and the cache of remote reads.
struct RemoteReadStatistics {
  std::uint64_t queued_loads = 0;
  std::uint64_t running_loads = 0;
  std::uint64_t threads = 1;  // the limit
  std::uint64_t cache_bytes = 0;
};

}  // namespace braid::broker

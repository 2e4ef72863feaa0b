#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "broker/config/config.h"
#include "broker/config/findings.h"
#include "broker/runtime/resource_limits.h"

namespace braid::broker {

/// The thread counts and buffer sizes of a broker. The rule is described in docs/operations/sizing.md.
struct ResourcePlan {
  std::size_t loop_count = 0;
  std::size_t worker_count = 0;
  std::size_t reader_count = 0;        // for each data directory
  int malloc_arena_count = 0;          // 0 leaves the choice to the allocator
  std::size_t thread_stack_bytes = 0;  // 0 keeps the default of the system

  // Sizes that have no configuration key.
  std::size_t pipeline_bytes = 0;  // for each loop
  std::size_t response_bytes = 0;  // for one response, except those of fetches
  std::size_t block_pool_bytes = 0;
  std::size_t schedule_prefetch_bytes = 0;
  std::size_t queue_round_bytes = 0;     // for each data directory
  std::int64_t cleaner_range_bytes = 0;  // for each data directory

  /// Lower defaults for keys that are not set. The caller adds them to the configuration.
  std::vector<ConfigEntry> defaults;
  /// What the broker takes when all buffers are full.
  double estimated_bytes = 0;
  /// The defaults that were lowered, and a warning for each setting that does not fit.
  ConfigNotices notices;
};

/// Fits the defaults to the limits, and keeps every explicit setting. It is pure. `config` must have no problems.
ResourcePlan plan_resources(const Config& config, const ResourceLimits& limits);

/// The plan of this process. Until one is adopted, it is that of an empty configuration with ample memory. Any thread.
const ResourcePlan& resource_plan();

/// Replaces the plan of this process, and configures the allocator, the stacks and the block pool. Call it before the
/// broker's threads start.
void adopt_resource_plan(ResourcePlan plan);

}  // namespace braid::broker

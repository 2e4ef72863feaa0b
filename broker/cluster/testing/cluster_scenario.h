#pragma once

#include <cstdint>
#include <string>

#include "broker/cluster/testing/clients/client_context.h"
#include "broker/cluster/testing/machines/broker_process.h"
#include "storage/env/split_mix.h"

namespace braid::broker {

inline constexpr std::chrono::milliseconds kClusterRetentionCheckInterval{2000};
/// The default of log.cleaner.grace.ms.
inline constexpr std::int64_t kClusterGraceMs = 86'400'000;

/// What a seed decides for its whole run.
struct ClusterScenario {
  static ClusterScenario draw(storage::SplitMix& random);
  std::string text() const;
  /// Everything that affects a failover keeps its default.
  BrokerProperties broker_properties() const;

  std::int32_t broker_count = 3;
  std::int64_t cpu_count = 2;  // decides the number of event loops
  std::string layout;
  std::string replication_mode;
  std::string flush_mode;
  ClientTimeouts timeouts;
};

}  // namespace braid::broker

#pragma once

#include <chrono>
#include <cstdint>

#include "broker/cluster/testing/clients/progress_watch.h"
#include "broker/directories/testing/clients/history.h"
#include "storage/env/split_mix.h"

namespace braid::broker {

/// The defaults are those of the Java client.
struct ClientTimeouts {
  std::chrono::milliseconds request{30'000};
  std::chrono::milliseconds connection_setup{10'000};
};

/// What all clients of a simulated cluster share. The references must outlive the clients.
struct ClientContext {
  std::int32_t broker_count = 0;  // each topic has as many partitions
  ClientTimeouts timeouts;
  History& history;
  ProgressWatch& progress;
  storage::SplitMix& random;
};

}  // namespace braid::broker

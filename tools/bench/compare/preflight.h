#pragma once

#include <vector>

#include "tools/bench/compare/launch.h"

namespace braid::bench {

/// Checks the ports, the Kafka installation, the directories and the free disk space before any broker starts. Creates
/// the directories, and returns the ports of each column.
Outcome<std::vector<BrokerPorts>> preflight(const CompareOptions& options);

}  // namespace braid::bench

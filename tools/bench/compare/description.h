#pragma once

#include <vector>

#include "tools/bench/compare/launch.h"
#include "tools/bench/report/results.h"

namespace braid::bench {

/// Results without measurements: the machine, the brokers with their settings, and the command that repeats the run.
Outcome<Results> describe_comparison(const CompareOptions& options, const std::vector<BrokerPorts>& ports);

/// Reasons to distrust the measurements so far.
std::vector<std::string> warnings_about(const Results& results);

}  // namespace braid::bench

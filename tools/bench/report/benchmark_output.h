#pragma once

#include <string>

#include "tools/bench/workload/benchmark.h"

namespace braid::bench {

/// The output of `braid bench`, for a terminal and for programs.
std::string benchmark_text(const BenchOptions& options, const WorkloadResult& result);
std::string benchmark_json(const BenchOptions& options, const WorkloadResult& result);

}  // namespace braid::bench

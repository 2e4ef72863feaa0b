#pragma once

#include <boost/json/fwd.hpp>
#include <string>

#include "tools/bench/site/site_result.h"
#include "tools/bench/workload/benchmark.h"

namespace braid::bench {

/// The output of `braid bench`, for a terminal and for programs.
std::string benchmark_text(const BenchOptions& options, const WorkloadResult& result);
std::string benchmark_json(const BenchOptions& options, const WorkloadResult& result);
std::string benchmark_text(const BenchOptions& options, const SiteResult& result);
std::string benchmark_json(const BenchOptions& options, const SiteResult& result);

/// The count, and the percentiles in milliseconds.
boost::json::object latencies_json(const Latencies& latencies);

}  // namespace braid::bench

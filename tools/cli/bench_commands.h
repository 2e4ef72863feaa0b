#pragma once

#include "tools/bench/compare/options.h"
#include "tools/bench/workload/benchmark.h"

namespace braid::broker {

/// `braid bench` as it was typed.
struct BenchCommand {
  bench::BenchOptions options = {};
  bool json = false;
  std::string usage_error = {};  // options that contradict each other
  bool runs_site = false;
  bench::SiteOptions site = {};
};

/// `braid compare` as it was typed.
struct CompareCommand {
  bench::CompareOptions options = {};
  bool json = false;
  std::string usage_error = {};
};

/// Both print progress to standard error and results to standard output, and return the exit code.
int run_bench(const BenchCommand& command);
int run_compare(const CompareCommand& command);

}  // namespace braid::broker

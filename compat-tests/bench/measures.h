#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "broker/bench/host/units.h"
#include "compat-tests/bench/server_process.h"
#include "storage/bench/report.h"
#include "storage/bench/workspace.h"

/// What ./dev bench broker measures, a group each; what and why: docs/performance.md.
namespace braid::bench {

/// Sizes of a run: small ones for everyday use, or those that the goals name.
struct BenchSizes {
  std::uint64_t durable_answers = 0;  // of one measured stretch
  std::uint64_t produced_bytes = 0;   // of another
  std::uint64_t read_bytes = 0;
  std::uint64_t touched_bytes = 0;
  double stretch_seconds = 0;
  int rounds = 3;
};

/// What every measure is given.
struct Bench {
  storage::Workspace& workspace;
  storage::Report& report;
  std::string broker;  // the programs
  std::string floor;
  BenchSizes sizes;

  /// The command of a broker on the workspace's data, whatever is there.
  std::vector<std::string> broker_command() const;
};

/// What a server spent between two looks at it, for so many requests and bytes of batches.
using Costs = std::vector<std::pair<std::string, double>>;
Costs costs_between(const ProcessStatistics& before, const ProcessStatistics& after, double requests, double bytes);

void measure_start(Bench& bench);
void measure_partitions(Bench& bench);
void measure_durable(Bench& bench);
void measure_durable_batches(Bench& bench);
void measure_unsynced(Bench& bench);
void measure_reads(Bench& bench);
void measure_rebalance(Bench& bench);
void measure_commits(Bench& bench);

}  // namespace braid::bench

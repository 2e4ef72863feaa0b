#include "broker/bench/compare/cases.h"

#include <algorithm>
#include <set>

#include "broker/bench/compare/lifecycle_cases.h"
#include "broker/bench/compare/throughput_cases.h"
#include "broker/bench/compare/transaction_case.h"

namespace braid::bench {
namespace {

constexpr auto kLifecycle = Stage::Kind::kLifecycle;

constexpr Case kCases[] = {
    {.name = "create", .measure = measure_creation},
    {.name = "durable",
     .prepare = [](Trial& trial) { return rehearse(trial, kDurableWorkload); },
     .measure = measure_durable_writes,
     .writes_each_round = true},
    {.name = "bulk",
     .prepare = [](Trial& trial) { return rehearse(trial, kBulkWorkload); },
     .measure = measure_bulk_writes,
     .writes_each_round = true},
    {.name = "tail",
     .prepare = [](Trial& trial) { return rehearse(trial, kTailWorkload); },
     .measure = measure_tail,
     .writes_each_round = true},
    {.name = kCustomCase,
     .prepare = [](Trial& trial) { return rehearse(trial, trial.options.workload); },
     .measure = measure_custom,
     .writes_each_round = true},
    {.name = "lagging", .measure = measure_lagging, .writes_each_round = true},
    {.name = "warm", .prepare = prepare_warm, .measure = measure_warm},
    {.name = "cold-one", .prepare = [](Trial& trial) { return trial.use_data_set(); }, .measure = measure_cold_one},
    {.name = "cold-all", .prepare = [](Trial& trial) { return trial.use_data_set(); }, .measure = measure_cold_all},
    // Last of its stage, because a restart discards the JVM's compiled code.
    {.name = "restart",
     .prepare = [](Trial& trial) { return trial.use_topic(false); },
     .measure = measure_restart,
     .writes_each_round = true},
    {.name = "transactions",
     .prepare = prepare_transactions,
     .measure = measure_transactions,
     .stage = Stage::Kind::kTransactions,
     .writes_each_round = true},
    {.name = "retention", .measure = measure_retention, .stage = kLifecycle, .repeats = false},
    {.name = "relocated", .prepare = prepare_relocated, .measure = measure_relocated, .stage = kLifecycle},
    {.name = "index", .measure = measure_indexes, .stage = kLifecycle, .repeats = false, .stops_broker = true},
};

}  // namespace

std::vector<std::string> case_names() {
  std::vector<std::string> names;
  for (const Case& each : kCases) names.emplace_back(each.name);
  return names;
}

std::vector<Case> cases_of(const CompareOptions& options, Stage::Kind stage) {
  std::vector<Case> cases;
  for (const Case& each : kCases) {
    const bool selected =
        options.cases.empty() ? each.name != kCustomCase : std::ranges::count(options.cases, each.name) > 0;
    if (selected && each.stage == stage) cases.push_back(each);
  }
  return cases;
}

std::vector<Stage> stages_of(const CompareOptions& options) {
  std::set<std::pair<std::int32_t, Stage::Kind>> ordered;
  for (const std::int32_t count : options.partitions) ordered.emplace(count, Stage::Kind::kThroughput);
  for (const std::int32_t count : options.lifecycle_partitions) ordered.emplace(count, kLifecycle);
  ordered.emplace(kTransactionPartitions, Stage::Kind::kTransactions);
  std::vector<Stage> stages;
  for (const auto& [count, kind] : ordered)
    if (!cases_of(options, kind).empty()) stages.push_back({kind, count});
  return stages;
}

}  // namespace braid::bench

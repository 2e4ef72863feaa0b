#include "tools/bench/compare/cases.h"

#include <algorithm>
#include <map>

#include "tools/bench/compare/lifecycle_cases.h"
#include "tools/bench/compare/minimum_size.h"
#include "tools/bench/compare/read_cases.h"
#include "tools/bench/compare/sample_cases.h"
#include "tools/bench/compare/site_case.h"
#include "tools/bench/compare/sustained_case.h"
#include "tools/bench/compare/throughput_cases.h"
#include "tools/bench/compare/transaction_case.h"

namespace braid::bench {
namespace {

constexpr auto kLifecycle = Stage::Kind::kLifecycle;
constexpr auto kStop = Stage::Kind::kStop;
constexpr std::int32_t kDozens = 48;
/// Where the partition count is not the case's choice, Case::quick says only whether a quick run has the case.
constexpr Case::Counts kAlsoQuick = {kDozens};

// With one partition, all layouts read one sequential file. With 10,000, no case but create and durable reaches its
// minimum size in reasonable time.
constexpr Case kCases[] = {
    {.name = kSiteCase,
     .measure = measure_site,
     .minimum = kSiteMinimum,
     .full = {kSitePartitions, 2400},
     .standard = {kSitePartitions, 2400},
     .quick = {kSitePartitions},
     .stage = Stage::Kind::kSite,
     .stops_broker = true},
    {.name = kSustainedCase,
     .measure = measure_sustained,
     .minimum = kSustainedMinimum,
     .full = {kSitePartitions},
     .standard = {kSitePartitions},
     .quick = {kSitePartitions},
     .stage = Stage::Kind::kSustained,
     .stops_broker = true},
    {.name = "create",
     .measure = measure_creation,
     .full = {1, kDozens, 1024, 10'000},
     .standard = {1, kDozens, 1024},
     .quick = {1024}},
    {.name = "durable",
     .prepare = [](Trial& trial) { return rehearse(trial, kDurableWorkload); },
     .measure = measure_durable_writes,
     .minimum = kTimedRoundMinimum,
     .full = {1, kDozens, 1024, 10'000},
     .standard = {1, kDozens, 1024},
     .quick = {kDozens},
     .writes_each_round = true},
    {.name = "defaults",
     .prepare = prepare_default_writes,
     .measure = measure_default_writes,
     .minimum = kEitherMinimum,
     .full = {kDozens},
     .standard = {kDozens},
     .writes_each_round = true},
    {.name = "bulk",
     .prepare = prepare_bulk_writes,
     .measure = measure_bulk_writes,
     .minimum = kBulkMinimum,
     .full = {1, kDozens, 1024},
     .standard = {kDozens},
     .writes_each_round = true},
    {.name = "tail",
     .prepare = [](Trial& trial) { return rehearse(trial, kTailWorkload); },
     .measure = measure_tail,
     .minimum = kBulkMinimum,
     .full = {kDozens},
     .standard = {kDozens},
     .writes_each_round = true},
    {.name = kCustomCase,
     .prepare = [](Trial& trial) { return rehearse(trial, trial.options.workload); },
     .measure = measure_custom,
     .minimum = kEitherMinimum,
     .full = {1, kDozens, 1024},
     .standard = {1, kDozens, 1024},
     .quick = {1, kDozens},
     .writes_each_round = true},
    {.name = "warm",
     .prepare = prepare_warm,
     .measure = measure_warm,
     .minimum = kReadMinimum,
     .full = {kDozens},
     .standard = {kDozens},
     .source = ReadSource::kPageCache,
     .reads_log = true},
    {.name = "cold-one",
     .prepare = use_shared_log,
     .measure = measure_cold_one,
     .minimum = kSingleReadMinimum,
     .full = {kDozens, 1024},
     .standard = {kDozens},
     .source = ReadSource::kDisk,
     .reads_log = true},
    {.name = "cold-all",
     .prepare = use_shared_log,
     .measure = measure_cold_all,
     .minimum = kReadMinimum,
     .full = {kDozens, 1024},
     .standard = {kDozens},
     .source = ReadSource::kDisk,
     .reads_log = true},
    {.name = "restart",
     .prepare = [](Trial& trial) { return trial.use_topic(false); },
     .measure = measure_restart,
     .minimum = kRestartMinimum,
     .full = {kDozens, 1024},
     .standard = {kDozens},
     .stage = kStop,
     .writes_each_round = true},
    {.name = "transactions",
     .prepare = prepare_transactions,
     .measure = measure_transactions,
     .minimum = kTransactionMinimum,
     .stage = Stage::Kind::kTransactions,
     .writes_each_round = true},
    {.name = "retention",
     .measure = measure_retention,
     .minimum = kRetentionMinimum,
     .stage = kLifecycle,
     .repeats = false,
     .is_timed = false},
    {.name = "relocated",
     .prepare = prepare_relocated,
     .measure = measure_relocated,
     .minimum = kRelocatedMinimum,
     .stage = kLifecycle,
     .source = ReadSource::kDisk},
    {.name = "index",
     .measure = measure_indexes,
     .minimum = kIndexMinimum,
     .stage = kLifecycle,
     .repeats = false,
     .is_timed = false,
     .stops_broker = true},
    {.name = "like-durable",
     .prepare = [](Trial& trial) { return rehearse_sample(trial, true); },
     .measure = measure_sample_durable,
     .minimum = kEitherMinimum,
     .quick = kAlsoQuick,
     .writes_each_round = true},
    {.name = "like-async",
     .prepare = [](Trial& trial) { return rehearse_sample(trial, false); },
     .measure = measure_sample_async,
     .minimum = kEitherMinimum,
     .writes_each_round = true},
    {.name = "like-read",
     .prepare = prepare_sample_read,
     .measure = measure_sample_read,
     .minimum = kSampleReadMinimum,
     .source = ReadSource::kDisk,
     .reads_log = true},
    {.name = "like-retention",
     .measure = measure_sample_retention,
     .minimum = kSampleVolumeMinimum,
     .stage = kLifecycle,
     .repeats = false,
     .is_timed = false},
    {.name = "like-disk",
     .measure = measure_sample_disk,
     .minimum = kSampleVolumeMinimum,
     .quick = kAlsoQuick,
     .stage = kStop,
     .repeats = false,
     .is_timed = false,
     .stops_broker = true},
};

bool is_selected(const CompareOptions& options, const Case& experiment) {
  if (experiment.name != kSiteCase && experiment.name.starts_with(kSampleCasePrefix) != (options.sample != nullptr))
    return false;
  if (experiment.name == "like-retention" && options.sample->topics_that_expire_first().empty()) return false;
  if (!options.cases.empty()) return std::ranges::count(options.cases, experiment.name) > 0;
  return experiment.name != kCustomCase && experiment.name != kSustainedCase &&
         (!options.quick || experiment.quick.front() != 0);
}

std::vector<std::int32_t> partition_counts_of(const CompareOptions& options, const Case& experiment) {
  if (!is_selected(options, experiment)) return {};
  if (options.sample) return {options.sample->partition_count()};
  if (experiment.stage == Stage::Kind::kTransactions) return {kTransactionPartitions};
  if (experiment.stage == kLifecycle) return options.lifecycle_partitions;
  if (!options.partitions.empty()) return options.partitions;
  if (options.quick && experiment.quick.front() == 0) return {kDozens};
  std::vector<std::int32_t> counts;
  const Case::Counts& usual = options.full ? experiment.full : experiment.standard;
  for (const std::int32_t count : options.quick ? experiment.quick : usual) {
    // On a slow disk, separate logs would take minutes just to create that many partitions.
    const bool is_feasible =
        options.simulated_disk == nullptr || count <= options.simulated_disk->operations_per_second;
    if (count != 0 && is_feasible) counts.push_back(count);
  }
  if (counts.empty()) counts.push_back(kDozens);
  return counts;
}

int rank_of(const Stage& stage) {
  switch (stage.kind) {
    case kLifecycle:
      return 0;
    case Stage::Kind::kSite:
      return 1;
    case Stage::Kind::kSustained:
      return 6;
    case Stage::Kind::kThroughput:
      return stage.is_huge() ? 4 : 2;
    case Stage::Kind::kTransactions:
      return 3;
    case kStop:
      return 5;
  }
  return 0;
}

}  // namespace

std::vector<std::string> case_names() {
  std::vector<std::string> names;
  for (const Case& each : kCases) names.emplace_back(each.name);
  names.insert(names.end(), kSiteAliases.begin(), kSiteAliases.end());
  return names;
}

bool takes_part(const CompareOptions& options, std::size_t column) {
  return options.brokers.empty() || std::ranges::count(options.brokers, kColumnNames[column]) > 0;
}

std::vector<Case> cases_of(const CompareOptions& options, const Stage& stage) {
  std::vector<Case> cases;
  for (const Case& each : kCases)
    if (each.stage == stage.kind && std::ranges::count(partition_counts_of(options, each), stage.partitions) > 0)
      cases.push_back(each);
  return cases;
}

std::vector<Stage> stages_of(const CompareOptions& options) {
  std::map<std::pair<int, std::int32_t>, Stage> ordered;
  for (const Case& each : kCases) {
    for (const std::int32_t count : partition_counts_of(options, each)) {
      const Stage stage{each.stage, count};
      ordered[{rank_of(stage), count}] = stage;
    }
  }
  std::vector<Stage> stages;
  stages.reserve(ordered.size());
  for (const auto& [key, stage] : ordered) stages.push_back(stage);
  return stages;
}

bool bulk_fills_log(const CompareOptions& options, const Stage& stage) {
  return std::ranges::any_of(cases_of(options, stage), &Case::reads_log) &&
         static_cast<std::uint64_t>(options.rounds) * options.quota.bytes < options.log_bytes_at(stage.partitions);
}

int rounds_of(const CompareOptions& options, const Case& experiment, const Stage& stage) {
  if (stage.kind == Stage::Kind::kSustained && options.steady_state) return options.rounds;
  if (stage.has_site_load()) return options.site_rounds;
  const bool deletes_huge_topic = experiment.measure == measure_creation && stage.is_huge();
  return experiment.repeats && !deletes_huge_topic ? options.rounds : 1;
}

}  // namespace braid::bench

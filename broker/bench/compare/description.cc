#include "broker/bench/compare/description.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/bench/compare/cases.h"
#include "broker/bench/report/verdict.h"

namespace braid::bench {
namespace {

std::string equivalent_command(const CompareOptions& options) {
  std::string text =
      fmt::format("braid compare --partitions {} --lifecycle-partitions {} --rounds {} --seconds {} --bytes {}",
                  fmt::join(options.partitions, ","), fmt::join(options.lifecycle_partitions, ","), options.rounds,
                  options.quota.seconds,
                  options.quota.bytes % kMiB == 0 ? fmt::format("{}MiB", options.quota.bytes / kMiB)
                                                  : std::to_string(options.quota.bytes));
  if (options.cell_seconds != kNever) text += fmt::format(" --cell-seconds {}", options.cell_seconds);
  if (!options.cases.empty()) text += fmt::format(" --cases {}", fmt::join(options.cases, ","));
  if (std::ranges::count(options.cases, kCustomCase) > 0)
    text += fmt::format(" {}", workload_options(options.workload));
  if (!options.kafka_home.empty())
    text += fmt::format(" --kafka-home DIR --jvm-warm-up {}", options.jvm_warm_up_seconds);
  for (const auto& [key, value] : options.topic_configs) text += fmt::format(" --topic-config {}={}", key, value);
  for (const auto& [key, value] : options.overrides) text += fmt::format(" --override {}={}", key, value);
  for (const auto& [key, value] : options.kafka_overrides) text += fmt::format(" --kafka-override {}={}", key, value);
  return text;
}

Outcome<BrokerDescription> describe_broker(const CompareOptions& options, std::size_t column,
                                           const BrokerPorts& ports) {
  TRY(const Launch base, plan_launch(options, column, {}, ports));
  BrokerDescription description{base.version, base.tuning};
  description.settings.insert(base.notes.begin(), base.notes.end());
  for (const Stage& stage : stages_of(options)) {  // a setting that only some stages have says where it first applies
    TRY(const Launch launch, plan_launch(options, column, stage, ports));
    const char* const cases = stage.kind == Stage::Kind::kLifecycle ? "lifecycle cases" : "transactions";
    const std::string where =
        stage.kind == Stage::Kind::kThroughput ? fmt::format("from {}", partitions_text(stage.partitions)) : cases;
    for (const auto& [key, value] : launch.tuning)
      description.settings.try_emplace(key, fmt::format("{} ({})", value, where));
  }
  return description;
}

bool cold_reads_were_cached(const Results& results, std::size_t column) {
  constexpr double kColdAmplificationMin = 0.5;
  for (const auto& [id, series] : results.series)
    for (const auto& [partitions, cells] : series)
      if (id.ends_with("_read_amplification") && cells[column].measured() &&
          cells[column].median() < kColdAmplificationMin)
        return true;
  return false;
}

}  // namespace

Outcome<Results> describe_comparison(const CompareOptions& options, const std::vector<BrokerPorts>& ports) {
  Results results{.started_at = wall_time_text(),
                  .command = equivalent_command(options),
                  .machine = describe_machine(options.data_parent())};
  for (std::size_t column = 0; column < ports.size(); ++column) {
    TRY(results.brokers.emplace_back(), describe_broker(options, column, ports[column]));
  }
  return results;
}

std::vector<std::string> warnings_about(const Results& results) {
  if (results.machine.file_system == "tmpfs")
    return {"The data is on tmpfs, where fsyncs are free and no read is cold. Choose a disk with --data."};
  std::vector<std::string> warnings;
  for (std::size_t column = 0; column < results.brokers.size(); ++column)
    if (cold_reads_were_cached(results, column))
      warnings.push_back(
          fmt::format("Some cold reads of {} took less than half their bytes from the disk, so they may have been "
                      "served from a cache.",
                      kColumnNames[column]));
  return warnings;
}

}  // namespace braid::bench

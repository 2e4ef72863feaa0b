#include "tools/bench/compare/description.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/config/secret_keys.h"
#include "tools/bench/compare/cases.h"
#include "tools/bench/report/verdict.h"

namespace braid::bench {
namespace {

std::string size_option_text(std::uint64_t bytes) {
  return bytes % kMiB == 0 ? fmt::format("{}MiB", bytes / kMiB) : std::to_string(bytes);
}

std::string shown_value(const std::string& key, const std::string& value) {
  return std::string(broker::shown_config_value(broker::ConfigResource::kBroker, key, value));
}

std::string shell_quoted(const std::string& text) {
  std::string quoted = "'";
  for (const char character : text) quoted += character == '\'' ? "'\\''" : std::string(1, character);
  return quoted + "'";
}

std::string source_options_text(const SourceOptions& source) {
  std::vector<std::string> servers;
  servers.reserve(source.bootstrap_servers.size());
  for (const Address& address : source.bootstrap_servers) servers.push_back(address.text());
  return fmt::format(" --like {} --topics {} --sample-bytes {}{}", fmt::join(servers, ","), shell_quoted(source.topics),
                     size_option_text(source.sample_bytes_max),
                     source.command_config.empty() ? "" : " --command-config FILE");
}

std::string equivalent_command(const CompareOptions& options) {
  const CompareOptions defaults;
  std::string text = options.quick ? "braid compare --quick" : "braid compare";
  if (options.full) text += " --full";
  if (options.steady_state) text += " --steady-state";
  if (options.scaling) text += " --scaling";
  if (options.host_network) text += " --host-network";
  if (options.sample) text += source_options_text(options.like);
  if (options.simulated_disk != nullptr) text += fmt::format(" --simulate-disk {}", options.simulated_disk->name);
  if (!options.partitions.empty()) text += fmt::format(" --partitions {}", fmt::join(options.partitions, ","));
  if (options.lifecycle_partitions != defaults.lifecycle_partitions)
    text += fmt::format(" --lifecycle-partitions {}", fmt::join(options.lifecycle_partitions, ","));
  if (options.site_rounds == options.rounds || options.steady_state)
    text += fmt::format(" --rounds {}", options.rounds);
  if (!options.disk_model.empty()) text += " --disk-model " + shell_quoted(options.disk_model);
  if (!options.brokers.empty()) text += fmt::format(" --brokers {}", fmt::join(options.brokers, ","));
  const bool is_sustained = options.cases == std::vector{std::string(kSustainedCase)};
  const double steady_seconds = is_sustained ? options.sustained_seconds : options.site.steady_seconds;
  if (std::ranges::any_of(stages_of(options), &Stage::has_site_load) || options.steady_state)
    text += fmt::format(" --site-topics {} --site-rate {} --steady-seconds {} --read-seconds {}", options.site.topics,
                        options.site.records_per_second, steady_seconds, options.site.read_seconds);
  if (options.site.backlog_bytes > 0) text += " --backlog " + size_option_text(options.site.backlog_bytes);
  if (options.has_given_seconds) text += fmt::format(" --seconds {}", options.quota.seconds);
  if (options.quota.bytes != options.default_quota().bytes) text += " --bytes " + size_option_text(options.quota.bytes);
  if (options.log_bytes != 0) text += " --log-bytes " + size_option_text(options.log_bytes);
  if (options.cell_seconds != defaults.cell_seconds) text += fmt::format(" --cell-seconds {}", options.cell_seconds);
  if (!options.cases.empty() && !options.scaling) text += fmt::format(" --cases {}", fmt::join(options.cases, ","));
  if (std::ranges::count(options.cases, kCustomCase) > 0)
    text += fmt::format(" {}", workload_options(options.workload));
  if (!options.kafka_home.empty())
    text += fmt::format(" --kafka-home DIR --jvm-warm-up {}", options.jvm_warm_up_seconds);
  for (const auto& [key, value] : options.topic_configs) text += fmt::format(" --topic-config {}={}", key, value);
  for (const auto& [key, value] : options.overrides)
    text += fmt::format(" --override {}={}", key, shown_value(key, value));
  for (const auto& [key, value] : options.kafka_overrides)
    text += fmt::format(" --kafka-override {}={}", key, shown_value(key, value));
  return text;
}

Outcome<BrokerDescription> describe_broker(const CompareOptions& options, std::size_t column,
                                           const BrokerPorts& ports) {
  TRY(const Launch base, plan_launch(options, column, {}, ports));
  BrokerDescription description{base.version, base.tuning};
  description.settings.insert(base.notes.begin(), base.notes.end());
  for (const Stage& stage : stages_of(options)) {  // a setting that only some stages have says so
    TRY(const Launch launch, plan_launch(options, column, stage, ports));
    for (const auto& [key, value] : launch.tuning) description.settings.try_emplace(key, value + " (some cases)");
  }
  for (const auto& [key, value] : column == kKafkaColumn ? options.kafka_overrides : options.overrides)
    description.settings[key] = shown_value(key, base.tuning.at(key));
  return description;
}

/// The medians of a column in all metrics whose id ends with `suffix`, except the site's.
std::vector<double> medians_of(const Results& results, std::string_view suffix, std::size_t column) {
  std::vector<double> medians;
  for (const auto& [id, series] : results.series)
    for (const auto& [partitions, cells] : series)
      if (id.ends_with(suffix) && metric_of(id).case_name != kSiteCase && cells[column].measured() &&
          cells[column].mark != kTooSmall)
        medians.push_back(cells[column].median());
  return medians;
}

void warn_of_caches(const Results& results, std::size_t column, std::vector<std::string>& warnings) {
  constexpr double kCachedPercentMax = 75;
  const std::vector<double> cached = medians_of(results, "_cached", column);
  if (!cached.empty() && std::ranges::max(cached) > kCachedPercentMax)
    warnings.push_back(fmt::format(
        "The page cache held up to {} % of the log ({}) instead of 50 %, which may favour its replays. Pages that a "
        "broker has mapped can be evicted only by root or with CAP_SYS_NICE.",
        number_text(std::ranges::max(cached)), kColumnTitles[column]));
}

}  // namespace

Outcome<Results> describe_comparison(const CompareOptions& options, const std::vector<BrokerPorts>& ports) {
  Results results{.started_at = wall_time_text(),
                  .command = equivalent_command(options),
                  .machine = describe_machine(options.data_parent()),
                  .simulated_disk = options.simulated_disk};
  results.disk_model = options.disk_model;
  results.read_seconds_min = options.read_seconds_min();
  if (options.scaling) {
    results.scaling = Scaling{};
    for (const Stage& stage : stages_of(options)) results.scaling->partitions.push_back(stage.partitions);
  }
  if (options.sample) results.traffic = options.sample->summary();
  for (std::size_t column = 0; column < ports.size(); ++column) {
    TRY(results.brokers.emplace_back(), describe_broker(options, column, ports[column]));
  }
  return results;
}

std::vector<std::string> warnings_about(const Results& results) {
  std::vector<std::string> warnings;
  if (results.simulated_disk != nullptr)
    warnings.push_back(fmt::format("The disk is SIMULATED ({}). These figures are not those of a real device.",
                                   results.simulated_disk->description()));
  if (!results.disk_model.empty())
    warnings.push_back(
        fmt::format("The disk is MODELLED ({}). These figures are not those of a real device.", results.disk_model));
  for (const WarmUp& warm_up : results.warm_ups)
    if (!warm_up.steady)
      warnings.push_back(fmt::format(
          "Kafka's rate of {} had not levelled off after {} s of warm-up, so its results may be too low. Raise "
          "--jvm-warm-up.",
          warm_up.load, number_text(warm_up.seconds)));
  for (const SiteTurn& turn : results.sites)
    if (!turn.result.has_reused_file.value_or(true))
      warnings.push_back(fmt::format("At {}, the {} left the CommitLog file that it was reusing.",
                                     partitions_text(turn.partitions), kColumnTitles[turn.column]));
  if (!results.load_warning.empty()) warnings.push_back(results.load_warning);
  if (!results.loopback.fallback_reason.empty()) warnings.push_back(results.loopback.text());
  if (!results.probe_failure.empty())
    warnings.push_back(
        fmt::format("Some rounds were not checked for changes of the machine: {}.", results.probe_failure));
  if (results.machine.file_system == "tmpfs") {
    warnings.emplace_back(
        "The data is on tmpfs, where fsyncs are free and no read is cold. Choose a disk with --data.");
    return warnings;
  }
  for (std::size_t column = 0; column < results.brokers.size(); ++column) warn_of_caches(results, column, warnings);
  return warnings;
}

}  // namespace braid::bench

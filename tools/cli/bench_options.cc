#include "tools/cli/bench_options.h"

#include <fmt/core.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <charconv>
#include <functional>
#include <string>
#include <vector>

#include "broker/client/connection_settings.h"
#include "broker/config/java_regex.h"
#include "tools/bench/compare/cases.h"
#include "tools/cli/arguments.h"
#include "tools/cli/client/units.h"

namespace braid::broker {
namespace {

constexpr const char* kWorkloadGroup = "Workload";
constexpr const char* kSiteGroup = "Site";
constexpr double kSiteRateMax = 1e7;
constexpr double kBenchPartitionsMax = 100'000;
constexpr double kBenchSecondsMax = 7 * 24 * 3600;

/// Unlike CLI::Range it rejects NaN, and prints its bounds briefly.
CLI::Validator number_between(double least, double most) {
  return {[least, most](const std::string& text) {
            double value = 0;
            const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
            const bool valid =
                error == std::errc() && end == text.data() + text.size() && value >= least && value <= most;
            return valid ? std::string() : fmt::format("{} is not a number from {} to {}", text, least, most);
          },
          ""};
}

template <class Number>
CLI::Option* add_number(CLI::App& command, const std::string& name, Number& value, double least, double most,
                        const std::string& help) {
  return command.add_option(name, value, help)
      ->type_name("N")
      ->check(number_between(least, most))
      ->capture_default_str();
}

CLI::Option* add_byte_size(CLI::App& command, const std::string& name, std::uint64_t& value, std::uint64_t most,
                           const std::string& help) {
  const auto to_bytes = [most](std::string& text) {
    std::string problem =
        fmt::format("{} is not a whole number with an optional unit, such as 64KiB or 2GiB, from 1 byte to {}MiB", text,
                    most / bench::kMiB);
    try {
      static_cast<void>(CLI::AsSizeValue(false)(text));  // it converts the text, and reports errors by throwing
    } catch (const CLI::ValidationError&) {
      return problem;
    }
    return number_between(1, static_cast<double>(most))(text).empty() ? std::string() : problem;
  };
  CLI::Option* const option =
      command.add_option(name, value, help)->type_name("SIZE")->transform({to_bytes, ""})->capture_default_str();
  if (value % bench::kMiB == 0) option->default_str(fmt::format("{}MiB", value / bench::kMiB));
  return option;
}

/// `take` receives the index of the chosen word. The first word is the default.
void add_choice(CLI::App& command, const std::string& name, const std::vector<std::string>& words,
                const std::string& help, const std::function<void(int)>& take) {
  const auto choose = [words, take](const std::string& word) {
    take(static_cast<int>(std::ranges::find(words, word) - words.begin()));
  };
  command.add_option_function<std::string>(name, choose, help)->check(CLI::IsMember(words))->default_str(words.front());
}

CLI::Option* add_settings(CLI::App& command, const std::string& name, bench::Settings& settings,
                          const std::string& help) {
  return command.add_option(name)
      ->description(help + "; may be repeated")
      ->type_name("KEY=VALUE")
      ->take_all()
      ->check([&settings](const std::string& text) -> std::string {
        const std::size_t equals = text.find('=');
        if (equals == 0 || equals == std::string::npos || text.find_first_of("\r\n") != std::string::npos)
          return "expected KEY=VALUE";
        const auto value = plain_config_value(text.substr(0, equals), text.substr(equals + 1));
        if (value.has_error()) return value.error().message;
        settings[text.substr(0, equals)] = *value;
        return {};
      });
}

void add_run_options(CLI::App& command, bench::Quota& quota, double& timeout_seconds, bool& json) {
  add_number(command, "--seconds", quota.seconds, 0.001, kBenchSecondsMax,
             "a measurement stops writing after this time");
  add_byte_size(command, "--bytes", quota.bytes, 1024 * bench::kMiB * bench::kMiB,
                "a measurement also stops writing after this much data");
  add_number(command, "--timeout", timeout_seconds, 0.001, kBenchSecondsMax,
             "seconds that a step may overrun before it fails");
  add_choice(command, "-o,--format", {"text", "json"}, "output format", [&json](int index) { json = index == 1; });
}

void add_workload_options(CLI::App& command, bench::Workload& workload) {
  constexpr std::uint64_t kBatchBytesMax = 8 * bench::kMiB;
  bench::ProduceShape& shape = workload.produce;
  command.option_defaults()->group(kWorkloadGroup);
  add_choice(command, "--mode", {bench::kModeNames.begin(), bench::kModeNames.end()}, "what to measure",
             [&workload](int index) { workload.mode = static_cast<bench::Mode>(index); });
  add_byte_size(command, "--record-bytes", shape.batch.record_bytes, kBatchBytesMax, "size of a record's value");
  add_byte_size(command, "--batch-bytes", shape.batch.batch_bytes, kBatchBytesMax,
                "total size of the values in a batch; at least one record");
  add_number(command, "--batches-per-request", shape.batches_per_request, 1, 1024,
             "maximum batches in a Produce request, one per partition");
  add_choice(command, "--compression", {"none", "gzip", "snappy", "lz4", "zstd"},
             "codec; half of each value is compressible",
             [&shape](int index) { shape.batch.codec = static_cast<protocol::Codec>(index); });
  add_choice(command, "--acks", {"all", "-1", "0", "1"}, "as in a Kafka producer",
             [&shape](int index) { shape.acks = static_cast<std::int16_t>(std::max(index - 2, -1)); });
  command.add_flag("--durable", workload.durable, "the topic fsyncs each write before acknowledging it");
  add_number(command, "--connections", shape.connections, 1, 10'000, "producer connections per broker");
  add_number(command, "--in-flight", shape.in_flight, 1, 1024, "requests in flight per connection");
  add_number(command, "--consumers", workload.consume.connections, 1, 256,
             "consumer connections per broker, which share the partitions");
  add_number(command, "--rate", shape.records_per_second, 0.1, 1e9,
             "records per second on a fixed schedule (open loop)")
      ->default_str("");
}

void add_site_options(CLI::App& command, bench::SiteOptions& site) {
  add_number(command, "--site-topics", site.topics, 1, 10'000, "topics that share the partitions");
  add_number(command, "--steady-seconds", site.steady_seconds, 0.001, bench::kSitePhaseSecondsMax,
             "length of the steady phase; --seconds also sets it");
  add_number(command, "--read-seconds", site.read_seconds, 0.001, bench::kSitePhaseSecondsMax,
             "a read ends with the first response after this time");
  add_byte_size(command, "--backlog", site.backlog_bytes, 1024 * 1024 * bench::kMiB,
                "write this much first, for the cold reads; that of all topics may take ten times --read-seconds")
      ->default_str("");
}

void add_bench_site_options(CLI::App& parser, BenchCommand& command) {
  bench::SiteOptions& site = command.site;
  parser.option_defaults()->group(kSiteGroup);
  parser.add_flag("--site", command.runs_site,
                  "write 8,000 keyed records/s to 120 partitions, and read old ones meanwhile");
  add_site_options(parser, site);
  parser.add_flag("--steady-only", site.steady_only, "leave out the read phases");
  parser.add_flag("--until-input", site.until_input, "end the steady phase at a line or the end of standard input");
  parser
      .add_option("--data", site.data_directory,
                  "a local broker's data directory, for disk counters and to evict it from the page cache")
      ->type_name("DIR")
      ->check(CLI::Validator(CLI::ExistingDirectory).description(""));
  add_number(parser, "--pid", site.process, 1, INT32_MAX,
             "that broker's process, to report its memory and evict the pages that it has mapped")
      ->default_str("")
      ->needs("--data");
}

void add_compare_site_options(CLI::App& parser, bench::CompareOptions& options) {
  parser.add_option("--brokers", options.brokers, "measure only these, separated by commas; commitlog is the hybrid")
      ->delimiter(',')
      ->check(CLI::IsMember({"shared-log", "log-per-partition", "hybrid", "kafka", "commitlog", "partition"}));
  parser
      .add_flag("--steady-state", options.steady_state,
                "as published: the site's rounds share a log that reuses a file, and reads last --read-seconds")
      ->excludes("--quick");
  parser
      .add_flag("--scaling", options.scaling,
                "chart the site from 120 to 100,000 partitions; without --steady-state, with a --backlog of 1 GiB")
      ->excludes("--quick")
      ->excludes("--full")
      ->excludes("--cases");
  parser
      .add_option("--disk-model", options.disk_model, "describe the modelled disk of --data, which nothing else uses")
      ->excludes("--simulate-disk");
  parser.option_defaults()->group(kSiteGroup);
  add_number(parser, "--site-rate", options.site.records_per_second, 1, kSiteRateMax, "records per second");
  add_site_options(parser, options.site);
}

/// Without --steady-seconds, --seconds applies to the site too.
void apply_seconds_to_site(const CLI::App& parser, const bench::Quota& quota, bench::SiteOptions& site) {
  if (parser.count("--steady-seconds") == 0 && parser.count("--seconds") > 0)
    site.steady_seconds = std::min(quota.seconds, bench::kSitePhaseSecondsMax);
}

/// Returns a usage error or nothing.
std::string finish_bench_site(const CLI::App& parser, BenchCommand& command) {
  for (const CLI::Option* const option : parser.get_options()) {
    if (option->count() == 0) continue;
    const std::string name = option->get_name();
    if (!command.runs_site && option->get_group() == kSiteGroup) return name + " needs --site";
    const bool shapes_load = option->get_group() == kWorkloadGroup || name == "--bytes";
    if (command.runs_site && shapes_load && name != "--rate" && name != "--durable")
      return name + " cannot be combined with --site";
  }
  if (!command.runs_site) return {};
  bench::BenchOptions& options = command.options;
  bench::SiteOptions& site = command.site;
  if (parser.count("--partitions") == 0) options.topic.partitions = bench::kSitePartitions;
  if (parser.count("--rate") > 0) site.records_per_second = options.workload.produce.records_per_second;
  apply_seconds_to_site(parser, options.quota, site);
  site.warm_up_seconds = options.warm_up_seconds;
  site.timeout_seconds = options.timeout_seconds;
  site.verify = options.workload.consume.verify;
  site.is_compacted = bench::enables_compaction(options.topic.configs);
  return {};
}

void finish_compare_site(const CLI::App& parser, bench::CompareOptions& options) {
  struct Lengths {
    double steady_seconds, read_seconds, cell_seconds;
  };
  constexpr Lengths kQuick{10, 2, 3};  // three layouts take less than two minutes
  constexpr Lengths kSteadyState{15, 3, 60};
  for (std::string& name : options.cases)
    if (std::ranges::count(bench::kSiteAliases, name) > 0) name = bench::kSiteCase;
  for (std::size_t column = 0; column < bench::kDesignOptions.size(); ++column)
    std::ranges::replace(options.brokers, bench::kDesignOptions[column], bench::kColumnNames[column]);
  if (options.scaling) {
    options.cases = {std::string(bench::kSiteCase)};
    if (options.partitions.empty())
      options.partitions.assign(bench::kScalingPartitions.begin(), bench::kScalingPartitions.end());
    if (options.site.backlog_bytes == 0 && !options.steady_state)
      options.site.backlog_bytes = bench::kScalingBacklogBytes;
  }
  if (options.quick || options.steady_state || options.scaling) {
    const Lengths& lengths = options.steady_state ? kSteadyState : kQuick;
    if (parser.count("--steady-seconds") == 0) options.site.steady_seconds = lengths.steady_seconds;
    if (parser.count("--read-seconds") == 0) options.site.read_seconds = lengths.read_seconds;
    if (parser.count("--cell-seconds") == 0) options.cell_seconds = lengths.cell_seconds;
  }
  apply_seconds_to_site(parser, options.quota, options.site);
  if (parser.count("--steady-seconds") + parser.count("--seconds") > 0)
    options.sustained_seconds = options.site.steady_seconds;
  if (options.steady_state)
    options.site.rounds = options.rounds;
  else if (parser.count("--rounds") > 0)
    options.site_rounds = options.rounds;
}

/// Shrinks the default request so that it holds at most 10 ms of the schedule, or one record.
void fit_requests_to_rate(const CLI::App& command, bench::ProduceShape& shape) {
  constexpr double kRequestsPerSecondMin = 100;
  const auto records =
      std::max<std::size_t>(1, static_cast<std::size_t>(shape.records_per_second / kRequestsPerSecondMin));
  const std::size_t bytes = records * shape.batch.record_bytes;
  if (command.count("--batch-bytes") == 0) shape.batch.batch_bytes = std::min(shape.batch.batch_bytes, bytes);
  const std::size_t batches = bytes / std::max(shape.batch.batch_bytes, shape.batch.record_bytes);
  if (command.count("--batches-per-request") == 0)
    shape.batches_per_request = std::clamp<std::size_t>(batches, 1, shape.batches_per_request);
}

/// Applies the defaults of --rate and of latency mode. Returns a usage error or nothing.
std::string finish_workload(const CLI::App& command, bench::Workload& workload) {
  if (command.count("--rate") > 0) fit_requests_to_rate(command, workload.produce);
  if (workload.mode != bench::Mode::kLatency) return {};
  const bench::ProduceShape& defaults = bench::kLatencyWorkload.produce;
  bench::ProduceShape& shape = workload.produce;
  if (command.count("--batch-bytes") == 0) shape.batch.batch_bytes = defaults.batch.batch_bytes;
  if (command.count("--batches-per-request") == 0) shape.batches_per_request = defaults.batches_per_request;
  if (command.count("--connections") == 0) shape.connections = defaults.connections;
  if (command.count("--rate") == 0) shape.records_per_second = defaults.records_per_second;
  return shape.acks == 0 ? "--mode latency needs --acks 1 or all, because it identifies records by their offsets" : "";
}

/// Returns a usage error or nothing.
std::string finish_bench(const CLI::App& command, bench::BenchOptions& options) {
  if (options.bootstrap_servers.empty() && options.command_config.empty() && !client::has_connection_variables())
    return "--bootstrap-server is required, unless BRAID_BOOTSTRAP_SERVER is set";
  if ((options.reads > 1 || options.pause) && options.workload.mode != bench::Mode::kConsume)
    return "--reads and --pause need --mode consume";
  return finish_workload(command, options.workload);
}

/// Returns a usage error or nothing.
std::string check_sample_cases(const bench::CompareOptions& options) {
  const bool samples = !options.like.bootstrap_servers.empty();
  for (const std::string& name : options.cases) {
    if (name == bench::kSiteCase || name.starts_with(bench::kSampleCasePrefix) == samples) continue;
    if (!samples) return "--cases " + name + " needs --like";
    return name == bench::kCustomCase ? "--like replays the sampled batches, so it takes no workload option"
                                      : "--like runs only the cases site and like-*, not " + name;
  }
  return {};
}

/// Returns a usage error or nothing.
std::string finish_compare(const CLI::App& command, bench::CompareOptions& options) {
  constexpr double kSlowDiskSeconds = 4;  // enough for the minimum number of requests at 150 IOPS
  finish_compare_site(command, options);
  if (options.kafka_home.empty() && std::ranges::count(options.brokers, bench::kColumnNames[bench::kKafkaColumn]) > 0)
    return "--brokers kafka needs --kafka-home";
  options.has_given_seconds = command.count("--seconds") > 0;
  if (command.count("--log-bytes") == 0 && command.count("--bytes") > 0) options.log_bytes = options.quota.bytes;
  const auto is_given_workload = [](const CLI::Option* option) {
    return option->get_group() == kWorkloadGroup && option->count() > 0;
  };
  if (!command.get_options(is_given_workload).empty() && std::ranges::count(options.cases, bench::kCustomCase) == 0)
    options.cases.emplace_back(bench::kCustomCase);
  if (options.scaling && options.cases.size() > 1)
    return "--scaling runs only the site, so it takes no workload option";
  if (!options.has_given_seconds)
    options.quota.seconds = options.simulated_disk == nullptr ? options.default_quota().seconds : kSlowDiskSeconds;
  if (command.count("--bytes") == 0) options.quota.bytes = options.default_quota().bytes;
  for (const auto& [key, value] : options.topic_configs)
    if (key.starts_with("flush.")) return "--topic-config " + key + " would make durability unequal; use --durable";
  if (std::string problem = check_sample_cases(options); !problem.empty()) return problem;
  return finish_workload(command, options.workload);
}

CLI::Option* add_servers(CLI::App& command, const std::string& name, std::vector<bench::Address>& servers,
                         const std::string& help) {
  return command.add_option(name)
      ->description(help)
      ->type_name("HOST:PORT")
      ->take_all()
      ->check([&servers](const std::string& text) -> std::string {
        const auto addresses = client::parse_servers(text);
        if (addresses.has_error()) return addresses.error().message;
        servers.insert(servers.end(), addresses->begin(), addresses->end());
        return {};
      });
}

CLI::Option* add_command_config(CLI::App& command, std::string& path) {
  return command.add_option("--command-config", path, "client properties; default: $BRAID_COMMAND_CONFIG")
      ->type_name("FILE");
}

void add_source_options(CLI::App& command, bench::SourceOptions& source) {
  command.option_defaults()->group("Your traffic");
  CLI::Option* const like =
      add_servers(command, "--like", source.bootstrap_servers, "replay a sample of this cluster, which is only read")
          ->excludes("--partitions")
          ->excludes("--scaling")
          ->excludes("--backlog")
          ->excludes("--lifecycle-partitions");
  command.add_option("--topics", source.topics, "sample the topics whose whole name matches")
      ->type_name("REGEX")
      ->capture_default_str()
      ->check([](const std::string& text) { return JavaRegex(text).problem(); })
      ->needs(like);
  add_command_config(command, source.command_config)->needs(like);
  add_byte_size(command, "--sample-bytes", source.sample_bytes_max, 4096 * bench::kMiB,
                "the most that the sample holds")
      ->needs(like);
}

CLI::Option* add_simulated_disk(CLI::App& command, const storage::DiskModel*& model) {
  std::vector<std::string> names;
  std::string help = "slow all three layouts down";
  for (const storage::DiskModel& each : storage::kDiskModels) {
    names.emplace_back(each.name);
    help.append("; ").append(each.description());
  }
  const auto choose = [&model](const std::string& name) { model = storage::find_disk_model(name); };
  return command.add_option_function<std::string>("--simulate-disk", choose, help)->check(CLI::IsMember(names));
}

}  // namespace

CLI::App* add_bench_command(CLI::App& app, BenchCommand& command) {
  bench::BenchOptions& options = command.options;
  CLI::App& parser = *app.add_subcommand("bench", "measure any Kafka-compatible broker");
  add_servers(parser, kBootstrapOptionNames, options.bootstrap_servers,
              "listeners, separated by commas; default: $BRAID_BOOTSTRAP_SERVER");
  add_command_config(parser, options.command_config);
  add_number(parser, "-p,--partitions", options.topic.partitions, 1, kBenchPartitionsMax, "partitions of the topic");
  add_number(parser, "-r,--replication-factor", options.topic.replication_factor, 1, 100, "replicas per partition");
  add_settings(parser, "--topic-config", options.topic.configs, "set a key of the topic");
  add_number(parser, "--warm-up", options.warm_up_seconds, 0, kBenchSecondsMax,
             "seconds of load before the measurement");
  parser.add_flag_callback(
      "--no-verify", [&options] { options.workload.consume.verify = false; },
      "do not compare the records read with those written");
  add_number(parser, "--reads", options.reads, 1, 1000, "in consume mode, how often to read the records");
  parser.add_flag("--pause", options.pause, "in consume mode, wait for Enter before and after each read");
  add_run_options(parser, options.quota, options.timeout_seconds, command.json);
  add_workload_options(parser, options.workload);
  add_bench_site_options(parser, command);
  parser.callback([&parser, &command] {
    command.usage_error = finish_bench_site(parser, command);
    if (command.usage_error.empty()) command.usage_error = finish_bench(parser, command.options);
  });
  parser.footer(
      "Creates topics named braid-bench-*, touches no others, and deletes them at the end.\n"
      "Latency mode defaults to 2,000 single records per second on one connection.\n"
      "\nExamples:\n"
      "  braid bench -b localhost:9092 --partitions 128 --compression zstd\n"
      "  braid bench -b localhost:9092 --mode latency --rate 5000 --format json\n"
      "\nExit codes: 0 success, 1 failure, 2 bad usage, 130 interrupted.");
  return &parser;
}

CLI::App* add_compare_command(CLI::App& app, CompareCommand& command) {
  bench::CompareOptions& options = command.options;
  CLI::App& parser = *app.add_subcommand("compare", "compare the shared log, the log per partition and the hybrid");
  const auto add_directory = [&parser](const std::string& name, std::string& path, const std::string& help) {
    return parser.add_option(name, path, help)
        ->type_name("DIR")
        ->capture_default_str()
        ->check([](const std::string& text) -> std::string { return text.empty() ? "the path is empty" : ""; });
  };
  parser.add_flag("--quick", options.quick, "only the main questions: less than two minutes");
  parser.add_flag("--full", options.full, "longer rounds and more partition counts, which write four times as much")
      ->excludes("--quick");
  add_directory("--out", options.out, "where to write report.html and results.json");
  add_directory("--data", options.data, "a directory on the disk to measure; default: --out");
  add_number(parser, "--partitions", options.partitions, 1, kBenchPartitionsMax,
             "partition counts, separated by commas; default: from 1 to 2,400, depending on the case")
      ->default_str("")
      ->delimiter(',');
  add_number(parser, "--lifecycle-partitions", options.lifecycle_partitions, 1, kBenchPartitionsMax,
             "partition counts for the cases retention, relocated and index")
      ->delimiter(',');
  parser.add_option("--cases", options.cases, "run only these, separated by commas")
      ->delimiter(',')
      ->check(CLI::IsMember(bench::case_names()));
  add_number(parser, "--rounds", options.rounds, 1, 100,
             "measurements per case and broker; the site has one unless this is given");
  add_run_options(parser, options.quota, options.timeout_seconds, command.json);
  add_byte_size(parser, "--log-bytes", options.log_bytes, 1024 * bench::kMiB * bench::kMiB,
                "size of the log of the read cases; default: --bytes if given, otherwise 0.5 to 2 GiB")
      ->default_str("");
  add_number(parser, "--cell-seconds", options.cell_seconds, 0, kBenchSecondsMax,
             "no further round once a broker has spent this long on a case");
  add_number(parser, "--time-limit", options.time_limit_seconds, 0.001, kBenchSecondsMax,
             "seconds after which the remaining cases are skipped")
      ->default_str("");
  add_number(parser, "--port", options.port, 1, 65'530,
             "the first of two loopback ports per broker; default: free ports")
      ->default_str("");
  parser.add_flag("--host-network", options.host_network,
                  "create no network namespace, even if TCP does not use CUBIC");
  add_settings(parser, "--override", options.overrides, "set a key of all Braid brokers");
  add_settings(parser, "--topic-config", options.topic_configs, "set a key of the measured topics");
  CLI::Option* const simulated = add_simulated_disk(parser, options.simulated_disk);
  add_compare_site_options(parser, options);
  add_source_options(parser, options.like);
  parser.option_defaults()->group("Apache Kafka");
  CLI::Option* const kafka =
      add_directory("--kafka-home", options.kafka_home, "add this installation as a fourth column")
          ->excludes(simulated);
  add_settings(parser, "--kafka-override", options.kafka_overrides, "set a key of the Kafka broker")->needs(kafka);
  add_number(parser, "--jvm-warm-up", options.jvm_warm_up_seconds, 0, kBenchSecondsMax,
             "the most seconds of load until Kafka's rate has stopped rising")
      ->needs(kafka);
  add_workload_options(parser, options.workload);
  parser.callback([&parser, &command] { command.usage_error = finish_compare(parser, command.options); });
  parser.footer(
      "Starts one broker per layout, gives all the same workloads, and verifies what they return.\n"
      "Any workload option selects the case 'custom' instead of the standard cases.\n"
      "\nExamples:\n"
      "  braid compare --quick\n"
      "  braid compare --scaling\n"
      "  braid compare --data /mnt/nvme --kafka-home /opt/kafka\n"
      "  braid compare --like kafka1:9092 --topics 'orders.*' --simulate-disk cloud\n"
      "  braid compare --partitions 12,600 --record-bytes 200 --compression lz4 --durable\n"
      "\nExit codes: 0 success, 1 failure or missing results, 2 bad usage, 130 interrupted.");
  return &parser;
}

}  // namespace braid::broker

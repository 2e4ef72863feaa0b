#include "tools/cli/command_line.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdlib>
#include <iostream>
#include <sstream>

#include "broker/config/excerpt.h"
#include "broker/runtime/build_info.h"
#include "protocol/base/printable.h"
#include "storage/commitlog/format/identity.h"
#include "storage/env/disk_model.h"
#include "tools/cli/admin_options.h"
#include "tools/cli/arguments.h"
#include "tools/cli/bench_options.h"
#include "tools/cli/client_subcommands.h"
#include "tools/cli/cluster_options.h"
#include "tools/cli/compat_command.h"
#include "tools/cli/completion.h"
#include "tools/cli/exit_code.h"
#include "tools/cli/fault_command.h"
#include "tools/cli/help_text.h"
#include "tools/cli/kafka_script_command.h"
#include "tools/cli/output.h"
#include "tools/cli/usage.h"

namespace braid::broker {
namespace {

std::string version_text() {
  return "braid " + std::string(version()) + " (commit " + std::string(revision()) + "), format version " +
         std::to_string(storage::kTieredMultiDirectoryFormatVersion);
}

/// Texts that CLI11 fills in; kept apart from ServeOptions, which has types.
struct Texts {
  std::string positional_config;
  std::string config;
  std::string format = "text";
  std::string log_format = "text";
  std::string log_level = "info";
};

const std::vector<std::string> kLogFormats = {"text", "logfmt", "json"};
const std::vector<std::string> kLogLevels = {"debug", "info", "warning", "error"};

void add_config_options(CLI::App& command, ServeOptions& options, Texts& texts) {
  command.add_option("CONFIG", texts.positional_config, "configuration file, such as Kafka's server.properties");
  command.add_option("-c,--config", texts.config, "configuration file (alternative to CONFIG)")->type_name("FILE");
  command.add_option("--override", options.overrides, "set a configuration key; may be repeated")
      ->type_name("KEY=VALUE")
      ->take_all()
      ->expected(1)
      ->allow_extra_args(false);
  command.add_option("--default", options.defaults, "set a key unless another source does; may be repeated")
      ->type_name("KEY=VALUE")
      ->take_all()
      ->expected(1)
      ->allow_extra_args(false);
}

const CLI::App* add_restore_command(CLI::App& app, ServeOptions& options, Texts& texts) {
  CLI::App* const restore =
      app.add_subcommand("restore-metadata", "refill a lost or outdated etcd from a stopped broker's directory");
  add_config_options(*restore, options, texts);
  restore->add_option("-o,--format", texts.format, "output format")
      ->check(CLI::IsMember({"text", "json"}))
      ->capture_default_str();
  restore->footer(
      "Stop all brokers, run this once with the configuration of one of them, and start them again.\n"
      "The data directory is not modified. See docs/operations/cluster.md.\n\n"
      "Exit codes: 0 restored, 1 refused or failed, 2 invalid usage or configuration.");
  return restore;
}

TakeText take_design(std::optional<StorageDesign>& design) {
  return [&design](const std::string& name) -> std::string {
    design = find_design(name);
    if (design) return {};
    if (name == "commitlog") return "two layouts have a CommitLog; choose shared-log or hybrid";
    return "unknown layout '" + excerpt(name) + "'; choose shared-log, log-per-partition or hybrid";
  };
}

void add_serve_options(CLI::App& serve, ServeOptions& options, Texts& texts) {
  serve.set_version_flag("--version", version_text(), "print version, commit and format version, and exit");
  add_config_options(serve, options, texts);
  auto* const dev =
      serve.add_flag("--dev", options.dev,
                     "for tests: listen on 127.0.0.1, start new groups at once, and delete all data at shutdown");
  serve
      .add_flag("--supervised", options.supervised,
                "pick a free port, print a line of JSON when ready, and stop when standard input closes")
      ->needs(dev);
  add_parsed(serve, "--data-dir", "DIR", "keep the data of --dev in this directory", take_string(options.data_dir))
      ->needs(dev);
  add_parsed(serve, "--layout", kStorageDesignChoices,
             "the storage layout: RocketMQ's, Kafka's, or the default, which combines them",
             take_design(options.design));
  add_parsed(serve, "-p,--port", "N", "listen on this port of 127.0.0.1; 0 picks a free one",
             take_integer<std::uint16_t>(options.port, 0));
  add_parsed(serve, "-t,--topic,--topics", "NAME[:PARTITIONS][:KEY=VALUE]",
             "create a topic before serving, unless it exists; may be repeated", take_string(options.topics))
      ->take_all();
  serve.add_option("--simulate-disk", options.simulated_disk, "for braid compare: slow the disk down")
      ->check(
          [](const std::string& name) { return storage::find_disk_model(name) ? "" : "there is no such disk model"; })
      ->group("");  // hidden
  serve.add_flag("--check-config", options.check_config, "validate the configuration and exit (0 if valid, 2 if not)");
  serve.add_flag("--print-config", options.print_config, "print every key with its value and source, and exit");
  serve.add_option("-o,--format", texts.format, "output format of --check-config and --print-config")
      ->check(CLI::IsMember({"text", "json"}))
      ->capture_default_str();
  serve.add_option("--log-format", texts.log_format, "default: $BRAID_LOG_FORMAT, or text")
      ->check(CLI::IsMember(kLogFormats));
  serve.add_option("--log-level", texts.log_level, "default: $BRAID_LOG_LEVEL, or info")
      ->check(CLI::IsMember(kLogLevels));
  serve.footer(
      "Precedence, highest first: --override, environment, configuration file, --default.\n"
      "--layout sets storage.layout and commitlog.relocate; only --default may contradict it.\n"
      "KAFKA_KEY_NAME or KAFKA_CFG_KEY_NAME sets key.name ('.' is _, '_' is __, '-' is ___).\n"
      "All keys: --print-config, and docs/reference/configuration.md.\n\n"
      "Exit codes: 0 clean shutdown, 1 failure or forced shutdown, 2 invalid usage or configuration.");
}

/// The value of a variable stands in for an option that was not given. False when it is none of `allowed`.
bool take_variable(const char* variable, const std::vector<std::string>& allowed, std::string& text) {
  const char* const value = std::getenv(variable);
  if (value == nullptr || *value == '\0') return true;
  if (std::ranges::find(allowed, value) == allowed.end()) {
    std::cerr << "braid serve: the variable " << variable << " is " << protocol::printable(excerpt(value))
              << "; it must be one of";
    for (const std::string& word : allowed) std::cerr << " " << word;
    std::cerr << "\n";
    return false;
  }
  text = value;
  return true;
}

bool take_variables(const CLI::App& serve, Texts& texts) {
  return (serve.count("--log-format") > 0 || take_variable("BRAID_LOG_FORMAT", kLogFormats, texts.log_format)) &&
         (serve.count("--log-level") > 0 || take_variable("BRAID_LOG_LEVEL", kLogLevels, texts.log_level));
}

/// False when two files were named, or one by nothing.
bool take_texts(const CLI::App& serve, const Texts& texts, ServeOptions& options) {
  if (!texts.positional_config.empty() && !texts.config.empty()) {
    std::cerr << "braid " << serve.get_name() << ": the configuration file is named twice: " << texts.positional_config
              << " and --config " << texts.config << "\n";
    return false;
  }
  if (serve.count("--config") + serve.count("CONFIG") > 0 && texts.config.empty() && texts.positional_config.empty()) {
    std::cerr << "braid " << serve.get_name() << ": the configuration file name is empty; is a shell variable unset?\n";
    return false;
  }
  options.config_path = texts.config.empty() ? texts.positional_config : texts.config;
  options.print_json = texts.format == "json";
  options.log_format = parse_log_format(texts.log_format).value_or(LogFormat::kText);
  options.log_level = parse_log_level(texts.log_level).value_or(LogLevel::kInfo);
  return true;
}

}  // namespace

CommandLine parse_command_line(int argument_count, const char* const* arguments) {
  CLI::App app("Braid: a broker for Kafka clients", "braid");
  use_plain_help(app);
  app.set_version_flag("--version", version_text(), "print version, commit and format version, and exit");
  app.require_subcommand(1);
  ServeOptions options;
  Texts texts;
  CLI::App* const serve = app.add_subcommand("serve", "run the broker");
  add_serve_options(*serve, options, texts);
  ClientCommand client;
  add_topic_command(app, client);
  add_group_command(app, client);
  add_admin_commands(app, client);
  add_cluster_command(app, client);
  add_fault_command(app, client);
  add_mirror_command(app, client);
  add_remote_command(app, client);
  HealthOptions health_options;
  const CLI::App* const health_command = add_health_command(app, health_options);
  InspectOptions inspect_options;
  const CLI::App* const inspect = add_inspect_command(app, inspect_options);
  ConvertOptions convert_options;
  const CLI::App* const convert_command = add_convert_command(app, convert_options);
  const CLI::App* const restore = add_restore_command(app, options, texts);
  BenchCommand benchmark;
  const CLI::App* const bench_command = add_bench_command(app, benchmark);
  CompareCommand compare;
  const CLI::App* const compare_command = add_compare_command(app, compare);
  add_compat_command(app, client);
  add_completion_command(app, client);
  if (argument_count > 1 && arguments[1] == kKafkaScriptCommand) add_kafka_script_command(app, client);
  CLI::App* const show_version = app.add_subcommand("version", "print version, commit and format version");
  std::vector<std::string> help_words;
  CLI::App* const help = app.add_subcommand("help", "list the subcommands, or explain one");
  help->add_option("SUBCOMMAND", help_words, "such as: topic create");
  if (argument_count > 1 && arguments[1] == kCompleteArgument)
    return {.exit_code = print(completions(app, {arguments + 2, arguments + argument_count}))};

  std::vector<std::string> words =
      normalize_arguments(app, {arguments + std::min(argument_count, 1), arguments + argument_count});
  std::ranges::reverse(words);  // as the parser expects them
  try {
    app.parse(words);
  } catch (const CLI::Success& help_or_version) {
    std::ostringstream text;
    app.exit(help_or_version, text);
    return {.exit_code = print(text.str())};
  } catch (const CLI::ParseError& fault) {
    report_usage_error(app, fault);
    return {.exit_code = kExitUsage};
  }
  if (show_version->parsed()) return {.exit_code = print(version_text() + "\n")};
  if (help->parsed()) return {.exit_code = print_help(app, help_words)};
  if (client) return {.client = client};
  if (health_command->parsed()) return {.health = health_options};
  if (convert_command->parsed()) return {.convert = convert_options};
  if (inspect->parsed()) return {.inspect = inspect_options};
  if (bench_command->parsed()) return {.benchmark = benchmark};
  if (compare_command->parsed()) return {.compare = compare};
  options.restore_metadata = restore->parsed();
  if (!take_variables(*serve, texts) || !take_texts(restore->parsed() ? *restore : *serve, texts, options))
    return {.exit_code = kExitUsage};
  return {.serve = options};
}

}  // namespace braid::broker

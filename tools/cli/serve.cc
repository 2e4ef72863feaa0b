#include "tools/cli/serve.h"

#include <malloc.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <boost/system/system_error.hpp>
#include <cstdio>
#include <cstdlib>
#include <exception>
#include <iterator>
#include <new>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/api/request.h"
#include "broker/broker.h"
#include "broker/config/config.h"
#include "broker/config/config_file.h"
#include "broker/config/config_text.h"
#include "broker/config/endpoint.h"
#include "broker/config/environment.h"
#include "broker/config/kafka_cluster.h"
#include "broker/config/resource_plan.h"
#include "broker/config/settings.h"
#include "broker/config/storage_design.h"
#include "broker/config/suggestion.h"
#include "broker/directories/disks/directory_survey.h"
#include "broker/directories/disks/disk_simulation.h"
#include "broker/limits.h"
#include "broker/mirror/source/mirror_settings.h"
#include "broker/runtime/large_block_pool.h"
#include "broker/runtime/resource_limits.h"
#include "broker/runtime/system_clock.h"
#include "broker/security/sasl/authentication.h"
#include "broker/tiering/store/object_store.h"
#include "storage/env/start_thread.h"
#include "storage/inspect/json_row.h"
#include "tools/cli/ephemeral_directory.h"
#include "tools/cli/exit_code.h"
#include "tools/cli/initial_topics.h"
#include "tools/cli/output.h"
#include "tools/cli/restore_metadata.h"

namespace braid::broker {
namespace {

std::string host_name() {
  constexpr std::size_t kHostNameBytesMax = 256;
  std::array<char, kHostNameBytesMax + 1> name{};
  return ::gethostname(name.data(), kHostNameBytesMax) == 0 && name[0] != '\0' ? name.data() : "localhost";
}

std::vector<std::string_view> environment_variables() {
  std::vector<std::string_view> variables;
  for (char** variable = environ; *variable != nullptr; ++variable) variables.emplace_back(*variable);
  return variables;
}

std::vector<ConfigEntry> option_entries(const std::string& option, const std::vector<std::string>& overrides,
                                        ConfigProblems& problems) {
  std::vector<ConfigEntry> entries;
  for (std::size_t i = 0; i < overrides.size(); ++i) {
    const std::string& text = overrides[i];
    const std::size_t equals = text.find('=');
    if (equals == 0 || equals == std::string::npos) {
      // Not the text: a value that is meant to be secret may stand in it.
      problems.add(option + " number " + std::to_string(i + 1) + " must be KEY=VALUE");
      continue;
    }
    entries.push_back({text.substr(0, equals), text.substr(equals + 1), ConfigOrigin::kCommandLine, option});
  }
  return entries;
}

/// What --dev means where nothing else is said: before the file, which wins, as everything else does.
std::vector<ConfigEntry> dev_entries(bool supervised) {
  constexpr ConfigOrigin kOrigin = ConfigOrigin::kCommandLine;
  std::vector<ConfigEntry> entries = {
      {"listeners", supervised ? "PLAINTEXT://127.0.0.1:0" : "PLAINTEXT://127.0.0.1:9092", kOrigin, "--dev"},
      {"consumequeue.copy.files.max", "0", kOrigin, "--dev"},
      {"flush.mode", "async", kOrigin, "--dev"},
      {"group.initial.rebalance.delay.ms", "0", kOrigin, "--dev"},
      {"group.streams.initial.rebalance.delay.ms", "0", kOrigin, "--dev"}};
  if (supervised)
    entries.push_back({"http.listener", "", kOrigin, "--dev"});  // parallel tests would compete for its port
  return entries;
}

/// --port replaces the listeners of --dev and --default. It refuses to discard those of any other source.
void take_port(std::uint16_t port, ConfigLayers& layers, ConfigProblems& problems) {
  for (const std::vector<ConfigEntry>* const layer : {&layers.file, &layers.environment, &layers.command_line})
    for (const ConfigEntry& entry : *layer)
      if (entry.key == "listeners" && entry.where != "--dev" && entry.where != "--default")
        problems.add(problem_text(entry, "--port sets the listeners too; remove one of them"));
  layers.command_line.push_back(
      {"listeners", "PLAINTEXT://127.0.0.1:" + std::to_string(port), ConfigOrigin::kCommandLine, "--port"});
}

std::vector<NewTopic> initial_topics(const std::vector<std::string>& texts, ConfigProblems& problems) {
  std::vector<NewTopic> topics;
  for (const std::string& text : texts) {
    auto parsed = parse_initial_topics(text);
    if (parsed.has_error()) {
      problems.add("--topic: " + parsed.error().message);
    } else {
      std::ranges::move(*parsed, std::back_inserter(topics));
    }
  }
  return topics;
}

/// The directory is the one thing that --dev insists on.
void take_dev_directory(const std::string& directory, ConfigLayers& layers, ConfigProblems& problems) {
  for (const ConfigEntry& entry : layers.command_line)
    if (entry.key == "log.dir" || entry.key == "log.dirs")
      problems.add("--dev uses a temporary data directory, or that of --data-dir; remove --override " + entry.key);
  layers.command_line.push_back({"log.dirs", directory, ConfigOrigin::kCommandLine, "--dev"});
}

struct Prepared {
  Config config;
  BrokerSettings settings;
  ResourcePlan resources;
  std::vector<NewTopic> topics;
  ConfigProblems problems;
  ConfigNotices notices;          // of single keys
  ConfigNotices derived_notices;  // of what they mean together
};

/// Everything from the sources to the settings. Later steps only when the earlier ones found no problem.
Prepared prepare(const ServeOptions& options, const std::string& dev_directory) {
  Prepared prepared;
  ConfigLayers layers;
  if (options.dev) layers.file = dev_entries(options.supervised);
  std::ranges::move(option_entries("--default", options.defaults, prepared.problems), std::back_inserter(layers.file));
  // Below the file, so that a contradicting value stays in force and is reported with its source.
  if (options.design) std::ranges::move(design_entries(*options.design), std::back_inserter(layers.file));
  if (!options.config_path.empty()) {
    ConfigFile file = load_config_file(options.config_path);
    if (!file.problem.empty()) prepared.problems.add(std::move(file.problem));
    std::ranges::move(file.entries, std::back_inserter(layers.file));
  }
  layers.environment = environment_entries(environment_variables());
  layers.command_line = option_entries("--override", options.overrides, prepared.problems);
  if (options.port) take_port(*options.port, layers, prepared.problems);
  prepared.topics = initial_topics(options.topics, prepared.problems);
  if (options.dev) take_dev_directory(dev_directory, layers, prepared.problems);
  if (!prepared.problems.empty()) return prepared;

  LoadedConfig loaded = load_config(std::move(layers));
  prepared.config = std::move(loaded.config);
  prepared.problems = std::move(loaded.problems);
  prepared.notices = std::move(loaded.notices);
  if (prepared.problems.empty() && options.design)
    if (std::string conflict = design_conflict(*options.design, prepared.config); !conflict.empty())
      prepared.problems.add(std::move(conflict));
  if (!prepared.problems.empty()) return prepared;

  // Tests may start a broker for each CPU, and their threads count towards one limit.
  constexpr std::int64_t kDevCpusMax = 2;
  ResourceLimits limits = read_resource_limits();
  if (options.dev) limits.cpu_count = std::min(limits.cpu_count, kDevCpusMax);
  ResourcePlan resources = plan_resources(prepared.config, limits);
  for (const ConfigEntry& lowered : resources.defaults) prepared.config.set(lowered);
  DerivedSettings derived = derive_settings(prepared.config, host_name());
  prepared.settings = std::move(derived.settings);
  prepared.problems = std::move(derived.problems);
  prepared.derived_notices = std::move(derived.notices);
  prepared.derived_notices.append(resources.notices);
  prepared.resources = std::move(resources);
  return prepared;
}

void log_left_out(LogLevel level, std::size_t count) {
  if (count > 0) log(level, "config", "and " + std::to_string(count) + " more like these");
}

void log_problems(const ConfigProblems& problems) {
  for (const std::string& problem : problems) log(LogLevel::kError, "config", problem);
  log_left_out(LogLevel::kError, problems.left_out());
}

std::string notice_text(const ConfigNotice& notice) {
  return notice.key + " " + notice.text + did_you_mean_config_key(notice.key);
}

void log_notices(const ConfigNotices& notices) {
  for (const ConfigNotice& notice : notices)
    log(notice.warning ? LogLevel::kWarning : LogLevel::kInfo, "config", notice_text(notice));
  log_left_out(LogLevel::kWarning, notices.left_out());
}

bool colours_wanted() {
  const char* const unwanted = std::getenv("NO_COLOR");
  return unwanted == nullptr || *unwanted == '\0';
}

/// A failed allocation would leave shared state half updated. Exiting is safe, because the next start recovers from the
/// log. The logger allocates, so the message goes straight to standard error.
[[noreturn]] void exit_out_of_memory() {
  std::fputs(
      "braid: out of memory; exiting. Raise the memory limit, or lower max.broker.partitions and the buffer sizes.\n",
      stderr);
  std::_Exit(kExitFailure);
}

/// Asio and the compression libraries allocate without `new`, so their failures arrive as an uncaught std::bad_alloc.
/// A thread that a library cannot start arrives as an uncaught system error.
void install_out_of_memory_handlers() {
  static const std::terminate_handler default_handler = std::get_terminate();
  std::set_new_handler(exit_out_of_memory);
  std::set_terminate([] {
    try {
      if (const std::exception_ptr uncaught = std::current_exception()) std::rethrow_exception(uncaught);
    } catch (const std::bad_alloc&) {
      exit_out_of_memory();
    } catch (const std::system_error& failure) {
      if (failure.code() == std::errc::resource_unavailable_try_again) storage::exit_out_of_threads(failure);
    } catch (const boost::system::system_error& failure) {
      if (failure.code() == boost::system::errc::resource_unavailable_try_again)
        storage::exit_out_of_threads(std::system_error(failure.code()));
    } catch (const std::exception&) {
      default_handler();  // prints the exception and aborts
    }
    default_handler();
  });
}

/// The line that --supervised prints. It repeats the warnings about the configuration, so that nobody parses the log.
std::string ready_line(const std::vector<AdvertisedAddress>& addresses, const Prepared& prepared) {
  storage::JsonRow row;
  row.text("bootstrap_servers", host_and_port(addresses.front().host, addresses.front().port));
  row.number("port", addresses.front().port);
  row.number("pid", ::getpid());
  protocol::JsonText listeners = row.member("listeners");
  listeners.begin_object();
  for (const AdvertisedAddress& address : addresses) {
    listeners.key(address.listener);
    listeners.value(host_and_port(address.host, address.port));
  }
  listeners.end_object();
  protocol::JsonText warnings = row.member("warnings");
  warnings.begin_array();
  for (const ConfigNotices* const notices : {&prepared.notices, &prepared.derived_notices})
    for (const ConfigNotice& notice : *notices)
      if (notice.warning) warnings.value(notice_text(notice));
  warnings.end_array();
  return row.line() + "\n";
}

int run_broker(Prepared& prepared, const ServeOptions& options, Authentication& authentication,
               const protocol::Clock& clock) {
  TestOptions test_options{.allows_faults = options.dev, .stops_with_input = options.supervised};
  if (options.supervised)
    test_options.on_ready = [&prepared](const std::vector<AdvertisedAddress>& addresses) {
      flush_log();  // so that a supervisor finds the start in the log, even if it kills the broker at once
      static_cast<void>(print(ready_line(addresses, prepared)));  // it reports its own failure
    };
  std::string problem;
  try {  // the machine may have no descriptor or entropy left, which libraries say by throwing
    Broker broker(std::move(prepared.settings), prepared.config, authentication, clock, std::move(test_options));
    problem = broker.open(options.design);
    for (NewTopic& topic : prepared.topics)
      if (problem.empty()) problem = broker.ensure_topic(std::move(topic));
    if (problem.empty()) {
      const int exit_code = broker.run();
      if (!broker.may_have_hung_threads()) return exit_code;
      flush_log();
      std::_Exit(exit_code);
    }
  } catch (const std::exception& failure) {
    problem = failure.what();
  }
  log(LogLevel::kError, "broker", "cannot start: " + problem);
  return kExitFailure;
}

void warn_of_dev_mode(const BrokerSettings& settings, bool keeps_data) {
  log(LogLevel::kWarning, "broker",
      keeps_data ? "DEVELOPMENT MODE (--dev): the data stays in --data-dir"
                 : "DEVELOPMENT MODE (--dev): every record is lost when this broker stops",
      {{"log.dirs", settings.storage.log_dirs.front()}});
  if (settings.flush_mode == "async")
    log(LogLevel::kWarning, "broker", "DEVELOPMENT MODE (--dev): writes are acknowledged before they are fsynced");
}

void warn_of_default_directory(const Config& config) {
  if (config.given("log.dir") || !config.list("log.dirs").empty()) return;
  log(LogLevel::kWarning, "broker",
      "log.dirs is not set, so the data is in a temporary directory that the system may empty",
      {{"log.dirs", std::string(config.text("log.dir"))}});
}

/// A broker that already has data keeps running alone, with a warning.
ConfigProblems refuse_new_lone_broker(const Prepared& prepared) {
  ConfigProblems problems = refuse_kafka_cluster(prepared.config);
  if (problems.empty()) return problems;
  const auto survey =
      survey_directories(prepared.settings.storage.log_dirs, directory_failure_timeout(prepared.config));
  // Opening the directories reports a failed survey.
  const bool is_new = survey.has_value() && survey->metadata().kind == SurveyedDirectory::Kind::kEmpty;
  return is_new ? problems : ConfigProblems{};
}

int reject_config(const ConfigProblems& problems, const ServeOptions& options) {
  log_problems(problems);
  if (!options.check_config || !options.print_json) return kExitUsage;
  storage::JsonRow row;
  row.flag("valid", false);
  protocol::JsonText errors = row.member("errors");
  errors.begin_array();
  for (const std::string_view problem : problems) errors.value(problem);
  errors.end_array();
  row.number("omitted_errors", problems.left_out());
  static_cast<void>(print(row.line() + "\n"));  // it reports its own failure
  return kExitUsage;
}

int confirm_config(const Prepared& prepared, bool json) {
  const auto count = std::ranges::count_if(prepared.notices, &ConfigNotice::warning) +
                     std::ranges::count_if(prepared.derived_notices, &ConfigNotice::warning);
  const std::string warnings = std::to_string(count);
  if (json) return print(R"({"valid":true,"warnings":)" + warnings + "}\n");
  if (count == 0) return print("The configuration is valid.\n");
  return print("The configuration is valid, with " + warnings + (count == 1 ? " warning.\n" : " warnings.\n"));
}

int prepare_and_act(const ServeOptions& options) {
  std::optional<EphemeralDirectory> dev_directory;
  if (options.dev && options.data_dir.empty()) dev_directory.emplace();
  if (dev_directory && dev_directory->path().empty()) {
    log(LogLevel::kError, "broker", "cannot start: failed to create a temporary directory");
    return kExitFailure;
  }
  if (dev_directory && dev_directory->path().find(',') != std::string::npos) {
    log(LogLevel::kError, "broker",
        "cannot start: a comma separates data directories; set TMPDIR to a path without one");
    return kExitFailure;
  }
  Prepared prepared = prepare(options, dev_directory ? dev_directory->path() : options.data_dir);
  if (!prepared.problems.empty()) return reject_config(prepared.problems, options);
  adopt_resource_plan(std::move(prepared.resources));
  if (options.restore_metadata) return restore_metadata(prepared.settings, prepared.config, options.print_json);

  log_notices(prepared.notices);
  log_notices(prepared.derived_notices);
  if (options.print_config)
    return print(options.print_json ? config_as_json(prepared.config) : config_as_text(prepared.config));
  const SystemClock clock;
  Authentication authentication(clock);
  if (const auto loaded = authentication.load(prepared.config, prepared.settings.listeners); loaded.has_error()) {
    prepared.problems.add(loaded.error().message);
  } else if (const auto mirror = load_mirror_settings(prepared.config); mirror.has_error()) {
    prepared.problems.add(mirror.error().message);
  } else if (const auto store = open_object_store(prepared.config); store.has_error()) {
    prepared.problems.add(store.error().message);
  } else if (const auto restore_store = open_restore_store(prepared.config); restore_store.has_error()) {
    prepared.problems.add(restore_store.error().message);
  } else if (options.check_config && !authentication.provider_problem().empty()) {
    prepared.problems.add(authentication.provider_problem());
  }
  if (!prepared.problems.empty()) return reject_config(prepared.problems, options);
  if (options.check_config) return confirm_config(prepared, options.print_json);
  if (const ConfigProblems lone = refuse_new_lone_broker(prepared); !lone.empty()) return reject_config(lone, options);
  if (options.dev) warn_of_dev_mode(prepared.settings, !dev_directory);
  warn_of_default_directory(prepared.config);
  select_simulated_disk(options.simulated_disk);
  return run_broker(prepared, options, authentication, clock);
}

}  // namespace

int serve(const ServeOptions& options) {
  LargeBlockPool::install();
  ::mallopt(M_MMAP_THRESHOLD, kMappedBlockBytesMin);  // where it can't be had, more memory is kept
  install_out_of_memory_handlers();
  start_logging(options.log_format, options.log_level, colours_wanted());
  const int exit_code = prepare_and_act(options);
  flush_log();
  return exit_code;
}

}  // namespace braid::broker

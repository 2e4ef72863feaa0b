#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "broker/config/storage_design.h"
#include "broker/logging/log.h"
#include "tools/cli/bench_commands.h"
#include "tools/cli/client_options.h"
#include "tools/cli/convert.h"
#include "tools/cli/health.h"
#include "tools/cli/inspect_options.h"

namespace braid::broker {

/// `braid serve` as it was typed.
struct ServeOptions {
  std::string config_path;                   // empty: none
  std::vector<std::string> overrides;        // KEY=VALUE
  std::vector<std::string> defaults = {};    // the same, but below the file
  bool dev = false;                          // for development: forgets everything at its end
  bool supervised = false;                   // reports that it is ready, and stops when standard input closes
  std::string data_dir = {};                 // of --dev, which keeps it; empty: a temporary one
  std::optional<std::uint16_t> port = {};    // of a plaintext listener on 127.0.0.1
  std::vector<std::string> topics = {};      // to create at the start; see parse_initial_topics()
  std::optional<StorageDesign> design = {};  // of --layout
  bool restore_metadata = false;             // `braid restore-metadata`, which takes the same configuration
  std::string simulated_disk = {};           // the name of a storage::DiskModel; empty: the real disk
  bool check_config = false;
  bool print_config = false;
  bool print_json = false;
  LogFormat log_format = LogFormat::kText;
  LogLevel log_level = LogLevel::kInfo;
};

/// What is to be done: serve, inspect, or leave at once with an exit code after everything was said.
struct CommandLine {
  std::optional<ServeOptions> serve = std::nullopt;
  std::optional<InspectOptions> inspect = std::nullopt;
  std::optional<HealthOptions> health = std::nullopt;
  std::optional<ConvertOptions> convert = std::nullopt;
  std::optional<BenchCommand> benchmark = std::nullopt;
  std::optional<CompareCommand> compare = std::nullopt;
  ClientCommand client = {};
  int exit_code = 0;
};

/// Prints help, version and faults of usage itself: results to standard output, faults to standard error. Exit code 2
/// for a fault.
CommandLine parse_command_line(int argument_count, const char* const* arguments);

}  // namespace braid::broker

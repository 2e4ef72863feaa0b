#pragma once

#include "tools/cli/bench_commands.h"

namespace CLI {
class App;
}

namespace braid::broker {

/// Add a subcommand that fills in `command` when it is parsed.
CLI::App* add_bench_command(CLI::App& app, BenchCommand& command);
CLI::App* add_compare_command(CLI::App& app, CompareCommand& command);

}  // namespace braid::broker

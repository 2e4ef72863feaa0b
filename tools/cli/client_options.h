#pragma once

#include <functional>

namespace CLI {  // NOLINT(readability-identifier-naming): CLI11's
class App;
}

namespace braid::broker {

/// A parsed subcommand of `braid topic` or `braid group`. Calling it runs it and returns the exit code.
using ClientCommand = std::function<int()>;

/// Parsing one of their subcommands sets `chosen`.
void add_topic_command(CLI::App& app, ClientCommand& chosen);
void add_group_command(CLI::App& app, ClientCommand& chosen);
void add_mirror_command(CLI::App& app, ClientCommand& chosen);
void add_remote_command(CLI::App& app, ClientCommand& chosen);

}  // namespace braid::broker

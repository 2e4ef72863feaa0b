#pragma once

#include "tools/cli/client_options.h"

namespace braid::broker {

/// Adds `braid fault`. Parsing one of its subcommands sets `chosen`.
void add_fault_command(CLI::App& app, ClientCommand& chosen);

}  // namespace braid::broker

#pragma once

#include "tools/cli/client_options.h"

namespace braid::broker {

/// Adds `braid compat`. Parsing it sets `chosen` to a function that replaces this process with the Python program in
/// compat-tests/braid_compat, and returns only if that cannot be started.
void add_compat_command(CLI::App& app, ClientCommand& chosen);

}  // namespace braid::broker

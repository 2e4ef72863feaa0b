#pragma once

#include "tools/cli/client_options.h"

namespace braid::broker {

/// Adds `braid user`, `token`, `acl`, `quota`, `config` and `transaction`, and the subcommands that delete records and
/// offsets to `braid topic` and `braid group`, which must exist. Parsing one of them sets `chosen`.
void add_admin_commands(CLI::App& app, ClientCommand& chosen);

}  // namespace braid::broker

#pragma once

#include "tools/cli/client/consume.h"
#include "tools/cli/client_subcommands.h"

namespace braid::broker {

/// Declares the arguments and options of `braid topic consume`.
void describe_topic_consume(CLI::App& command, ConsumeOptions& options);

}  // namespace braid::broker

#pragma once

#include <string_view>

#include "tools/cli/client_options.h"

namespace braid::broker {

/// The command that packaging/image/kafka-tool runs to print Kafka's output. It is no interface for users, so it is
/// added only if it is the first argument, and no help lists it.
inline constexpr std::string_view kKafkaScriptCommand = "kafka-script";

void add_kafka_script_command(CLI::App& app, ClientCommand& chosen);

}  // namespace braid::broker

#pragma once

#include <string_view>

#include "broker/config/config.h"

namespace braid::broker {

/// Replaces each `${NAME:[PATH:]KEY}` whose NAME is in `config.providers`, as Kafka's FileConfigProvider,
/// DirectoryConfigProvider and EnvVarConfigProvider do. Reads files and the environment. A placeholder without a value
/// is a problem, because its own text could otherwise become a password. So is any other `${...}` in a secret.
void resolve_config_providers(Config& config, ConfigProblems& problems);

/// Whether `key` is the class or a parameter of a provider in `config.providers`.
bool is_config_provider_key(const Config& config, std::string_view key);

}  // namespace braid::broker

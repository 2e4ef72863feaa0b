#pragma once

#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/config/config.h"

namespace braid::broker {

/// Kafka's container images give keys as variables: KAFKA_ and the key in upper case, with `.` as `_`, `_` as `__` and
/// `-` as `___`. Bitnami's image uses the prefix KAFKA_CFG_, which wins if a key is set in both ways.

/// The key that a variable of this name sets; none when it sets none, such as KAFKA_HEAP_OPTS, which is for the Java
/// machine.
std::optional<std::string> key_of_variable(std::string_view variable);

using SystemProperties = std::map<std::string, std::string, std::less<>>;

/// The `-DNAME=VALUE` options in the value of KAFKA_OPTS. As in Kafka's start scripts, blanks separate the options,
/// quotes are ordinary characters, and the last value of a name wins.
SystemProperties parse_system_properties(std::string_view options);

/// The entries of all variables that set a key; `variables` are NAME=VALUE.
std::vector<ConfigEntry> environment_entries(std::span<const std::string_view> variables);

}  // namespace braid::broker

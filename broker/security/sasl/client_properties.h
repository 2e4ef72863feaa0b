#pragma once

#include <string>
#include <string_view>

#include "broker/config/config.h"
#include "broker/runtime/outcome.h"

namespace braid::broker {

/// Reads the properties file of a Java client or of librdkafka, once, so that it may be a pipe. The result has Java's
/// keys, with placeholders resolved. A key of librdkafka stays as it is if it has no equivalent, or if the file
/// describes its login or certificates with Java's keys.
Outcome<Config> load_client_properties(const std::string& path);

/// Whether it is one of librdkafka's own keys. Those that load_client_properties() returns have no effect.
bool is_librdkafka_key(std::string_view key);

}  // namespace braid::broker

#pragma once

#include <string>

#include "broker/config/config.h"
#include "broker/runtime/outcome.h"

namespace braid::broker {

/// Reads the properties file of a Java client or of librdkafka, once, so that it may be a pipe. The result has Java's
/// keys, with placeholders resolved. A key of librdkafka stays as it is if it has no equivalent, or if the file sets
/// the equivalent too.
Outcome<Config> load_client_properties(const std::string& path);

}  // namespace braid::broker

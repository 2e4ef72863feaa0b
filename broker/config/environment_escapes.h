#pragma once

#include "broker/config/config.h"

namespace braid::broker {

/// Kafka's container images copy each KAFKA_* value into a properties file, where backslashes are escapes. Earlier
/// releases of Braid took them literally. This resolves the escapes of a value that makes no sense literally. Any other
/// value stays as it is, with a warning if Kafka would read it differently.
void resolve_environment_escapes(ConfigEntry& entry, ConfigNotices& notices);

}  // namespace braid::broker

#pragma once

#include <vector>

#include "broker/api/configs/config_lines.h"
#include "broker/metadata/config_change.h"

namespace braid::broker {

/// The level of the log as a configuration: one logger, root, with the levels of Kafka's tools. It is this process's,
/// and what it was started with is in force again after a new start.
std::vector<ConfigLine> lines_of_loggers();
/// INVALID_REQUEST, INVALID_CONFIG; then nothing changes.
ApiError alter_loggers(const ConfigWish& wish, bool validate_only);

}  // namespace braid::broker

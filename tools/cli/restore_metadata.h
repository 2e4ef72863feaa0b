#pragma once

#include "broker/config/settings.h"

namespace braid::broker {

/// `braid restore-metadata`, with the validated configuration of a stopped broker. Returns the exit code.
int restore_metadata(const BrokerSettings& settings, const Config& config, bool json);

}  // namespace braid::broker

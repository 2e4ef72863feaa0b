#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "broker/metadata/image.h"
#include "broker/metadata/topics/topic_kinds.h"

namespace braid::broker {

/// Why tiered storage cannot be switched on or off as this configuration of a new or existing topic asks.
std::optional<std::string> tiering_config_error(const MetadataImage& image, std::string_view name,
                                                const OwnConfigs& configs);

/// Why the local retention of a tiered topic contradicts its total retention or its upload settings.
std::optional<std::string> tiering_limits_error(const TopicDefinition& topic);

}  // namespace braid::broker

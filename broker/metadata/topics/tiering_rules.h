#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "broker/metadata/image.h"

namespace braid::broker {

/// Why a new or existing topic cannot have this configuration, as far as tiered storage is concerned. None if it can.
std::optional<std::string> tiering_config_error(const MetadataImage& image, std::string_view name,
                                                const OwnConfigs& configs);

}  // namespace braid::broker

#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "broker/config/resource_key.h"
#include "broker/metadata/config_resource.h"

namespace braid::broker {

struct MetadataImage;

/// Why a resource of this name may not say all of this itself, with what the broker says besides; none: it may.
/// INVALID_CONFIG, or INVALID_REQUEST where Kafka answers that. Only a broker's unknown keys are objected to here and
/// not by Kafka, whose plug-ins may have any: a key that nothing reads is a mistake.
std::optional<ApiError> configs_objection(ConfigResource type, std::string_view name, const OwnConfigs& own,
                                          const Config& broker);

/// Whether this release accepts the key as a dynamic value of the named broker, or of all if the name is empty.
bool is_dynamic_broker_key(std::string_view name, std::string_view key);

/// Why a group may not have this configuration yet: it has a key that some broker of the cluster would ignore.
std::optional<ApiError> group_level_objection(const MetadataImage& image, const OwnConfigs& own);

/// Why a topic's or broker's configuration cannot be stored until the cluster's feature level has risen, if so.
std::optional<std::string> feature_level_config_error(const MetadataImage& image, const OwnConfigs& own);

/// Logs a warning, once per key, if a client has set a key that this broker stores but does not act on.
void warn_if_ineffective(ConfigResource type, std::string_view name, std::string_view key);

}  // namespace braid::broker

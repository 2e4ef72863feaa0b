#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "broker/metadata/image.h"

/// The rules that keep schedule topics consistent with their targets. A target cannot be deleted, so the name in
/// schedule.target always means the same topic. Each error is a message for the client.
namespace braid::broker {

/// The topic that schedule.target names. Null if the key is not set or the topic does not exist.
const TopicImage* schedule_target(const MetadataImage& image, const OwnConfigs& configs);

/// Why the topic `name`, new or existing, cannot have this configuration, whose values have valid types.
std::optional<std::string> schedule_config_error(const MetadataImage& image, std::string_view name,
                                                 const OwnConfigs& configs);

/// Why a topic with this configuration cannot have so many partitions.
std::optional<std::string> schedule_partitions_error(const MetadataImage& image, const OwnConfigs& configs,
                                                     std::int64_t partition_count);

/// Why the topic cannot be deleted. Empty unless it is a target.
std::optional<std::string> blocked_by_schedules(const MetadataImage& image, std::string_view name);

}  // namespace braid::broker

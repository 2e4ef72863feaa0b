#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "broker/cluster/model/cluster_image.h"
#include "broker/config/config.h"
#include "broker/metadata/image.h"

/// The rules of cordoned.log.dirs (KIP-1066). These are pure functions.
namespace braid::broker {

inline constexpr std::string_view kCordonedLogDirs = "cordoned.log.dirs";

/// What a broker with this static configuration publishes in its registration.
DirectorySettings directory_settings(const Config& config);

/// Whether this broker's directory takes no new partitions.
bool is_cordoned(const MetadataImage& image, std::string_view directory);

/// The brokers whose directories are all cordoned, in ascending order. They get no new replicas. Until another broker
/// has published its DirectorySettings, it is found only by a dynamic value of `*`.
BrokerIds cordoned_brokers(const MetadataImage& image);

/// Why the value is not valid for the broker with this configuration.
std::optional<std::string> cordon_error(std::string_view value, const Config& config);

/// Why no replica may be assigned to one of these brokers. `cordoned` is the result of cordoned_brokers().
std::optional<std::string> cordoned_replica_error(const BrokerIds& replicas, const BrokerIds& cordoned);

}  // namespace braid::broker

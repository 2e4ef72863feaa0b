#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "protocol/base/uuid.h"

/// The key prefixes of remote logs: docs/internals/formats/remote_manifest.md. Each ends in a slash.
namespace braid::broker {

std::string cluster_folder(std::string_view cluster_id);
/// Everything in it is deleted when the generation ends.
std::string generation_folder(std::string_view cluster_id, const protocol::Uuid& topic,
                              const protocol::Uuid& generation);
std::string partition_folder(std::string_view generation_folder, std::int32_t index);

}  // namespace braid::broker

#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "broker/metadata/image.h"

namespace braid::broker {

/// Why max.broker.partitions does not admit these further topics and partitions, if it does not. A value that is set
/// counts partitions. The default follows the memory limit, and also counts what each topic takes.
std::optional<std::string> find_capacity_excess(const MetadataImage& image, std::int64_t added_topics,
                                                std::int64_t added_partitions);

/// Logs a warning with the memory that the topics need, if that is more than the limit of this process.
void warn_of_topic_memory(const MetadataImage& image);

}  // namespace braid::broker

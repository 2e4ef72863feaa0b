#pragma once

#include <boost/asio/awaitable.hpp>
#include <functional>
#include <memory>

#include "broker/metadata/image.h"
#include "broker/partition/partition_registry.h"

namespace braid::broker {

/// Visits the open partitions of the image's topics, and lets the lane's other work run in between. A partition that is
/// opened or closed meanwhile may be left out. Periodic tasks use this instead of PartitionRegistry::partitions().
/// Lane only.
boost::asio::awaitable<void> walk_partitions(PartitionRegistry& registry, std::shared_ptr<const MetadataImage> image,
                                             std::function<void(Partition&)> visit);

}  // namespace braid::broker

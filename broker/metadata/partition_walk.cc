#include "broker/metadata/partition_walk.h"

#include <cstdint>

#include "broker/runtime/pacer.h"

namespace braid::broker {

boost::asio::awaitable<void> walk_partitions(PartitionRegistry& registry, std::shared_ptr<const MetadataImage> image,
                                             std::function<void(Partition&)> visit) {
  Pacer pacer;
  for (const auto& topic : image->by_id) {
    for (std::int32_t index = 0; index < topic->partition_count; ++index) {
      if (pacer.due()) co_await pacer.yield();
      if (Partition* const partition = registry.find(topic->id, index)) visit(*partition);
    }
  }
}

}  // namespace braid::broker

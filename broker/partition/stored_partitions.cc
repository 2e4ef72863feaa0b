#include "broker/partition/stored_partitions.h"

#include "broker/partition/data_directory.h"
#include "broker/partition/hosted_store.h"
#include "storage/errors.h"

namespace braid::broker {

std::optional<storage::PartitionId> find_stored(const HostedStore& store, const storage::TopicId& topic,
                                                std::int32_t index) {
  return store.log().find(topic, storage::QueueId{index});
}

boost::asio::awaitable<protocol::Result<void>> remove_unopened(PartitionRegistry& registry, HostedStore& store) {
  for (const storage::PartitionId stored : store.log().partitions()) {
    const storage::PartitionView found = store.log().view(stored);
    if (registry.find(found.topic, found.queue.value) != nullptr) continue;
    while (true) {
      const auto removed = store.log().remove(stored);
      if (removed.has_value()) break;
      if (removed.error() != make_error_code(storage::StorageErrc::not_yet)) co_return removed.error();
      co_await registry.lane().moved();
    }
  }
  co_return protocol::ok();
}

storage::QueueTags* queue_tags_of(const Partition& partition) {
  DataDirectory* const directory = partition.store().parts().directory;
  return directory == nullptr ? nullptr : directory->queue_tags();
}

std::int64_t log_file_bytes(const HostedStore& store) { return store.log().file_bytes(); }

}  // namespace braid::broker

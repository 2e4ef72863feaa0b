#include "broker/partition/stored_partitions.h"

#include "broker/partition/data_directory.h"
#include "broker/partition/hosted_store.h"

namespace braid::broker {

std::optional<storage::PartitionId> find_stored(const HostedStore& store, const storage::TopicId& topic,
                                                std::int32_t index) {
  return store.log().find(topic, storage::QueueId{index});
}

storage::QueueTags* queue_tags_of(const Partition& partition) {
  DataDirectory* const directory = partition.store().parts().directory;
  return directory == nullptr ? nullptr : directory->queue_tags();
}

std::int64_t log_file_bytes(const HostedStore& store) { return store.log().file_bytes(); }

}  // namespace braid::broker

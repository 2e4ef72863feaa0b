#include "broker/partition/stored_partitions.h"

#include "broker/partition/data_directory.h"
#include "broker/partition/hosted_store.h"

namespace braid::broker {

std::optional<storage::PartitionId> find_stored(const HostedStore& store, const storage::TopicId& topic,
                                                std::int32_t index) {
  return store.log().find(topic, storage::QueueId{index});
}

protocol::Result<void> raise_stored_epoch(HostedStore& store, storage::PartitionId stored, storage::LeaderEpoch epoch,
                                          StorePositions& positions) {
  if (const auto known = store.log().view(stored).epochs; !known.empty() && known.back().epoch >= epoch)
    return protocol::ok();
  TRY(const storage::LogPosition position, store.log().start_epoch(stored, epoch));
  positions.add(store, position);
  return protocol::ok();
}

storage::QueueTags* queue_tags_of(const Partition& partition) {
  DataDirectory* const directory = partition.store().parts().directory;
  return directory == nullptr ? nullptr : directory->queue_tags();
}

std::int64_t log_file_bytes(const HostedStore& store) { return store.log().file_bytes(); }

}  // namespace braid::broker

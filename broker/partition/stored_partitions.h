#pragma once

#include <cstdint>
#include <optional>

#include "broker/partition/partition_registry.h"
#include "broker/partition/store_set.h"
#include "storage/index/queue_tags.h"

/// The partitions that a store has, whether or not they are open. Lane only.
namespace braid::broker {

std::optional<storage::PartitionId> find_stored(const HostedStore& store, const storage::TopicId& topic,
                                                std::int32_t index);
/// Starts the epoch unless the partition has reached it, and notes what has to be fsynced.
protocol::Result<void> raise_stored_epoch(HostedStore& store, storage::PartitionId stored, storage::LeaderEpoch epoch,
                                          StorePositions& positions);
/// The tag hashes in the partition's store. Null if the layout has no ConsumeQueues.
storage::QueueTags* queue_tags_of(const Partition& partition);
/// The size of one log file, which no batch may exceed.
std::int64_t log_file_bytes(const HostedStore& store);

}  // namespace braid::broker

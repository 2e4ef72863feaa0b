#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "protocol/base/result.h"
#include "storage/types.h"

namespace braid::broker {

class HostedStore;
class PartitionRegistry;
struct MetadataChange;
struct TopicImage;

/// On a single broker, before a partition is opened: if its log ends below the committed remote end, because its
/// directory was lost or is an old copy, restarts it there. Fails like LogStore::reset().
protocol::Result<void> continue_remote_log(HostedStore& store, storage::PartitionId stored, const TopicImage& topic,
                                           std::int32_t index);

/// On a single broker: closes the partitions whose logs the change leaves below the remote end, as `braid remote adopt`
/// can. Returns them, so that they are opened again.
std::vector<std::pair<storage::TopicId, std::int32_t>> close_logs_below_remote_end(PartitionRegistry& registry,
                                                                                   const MetadataChange& change);

}  // namespace braid::broker

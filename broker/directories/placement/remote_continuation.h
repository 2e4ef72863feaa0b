#pragma once

#include <cstdint>

#include "protocol/base/result.h"
#include "storage/types.h"

namespace braid::broker {

class HostedStore;
struct TopicImage;

/// On a single broker, before a partition is opened: if its log ends below the committed remote end, because its
/// directory was lost or is an old copy, restarts it there. Fails like LogStore::reset().
protocol::Result<void> continue_remote_log(HostedStore& store, storage::PartitionId stored, const TopicImage& topic,
                                           std::int32_t index);

}  // namespace braid::broker

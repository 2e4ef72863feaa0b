#pragma once

#include <cstdint>

#include "protocol/base/result.h"
#include "storage/types.h"

namespace braid::broker {

class HostedStore;
struct TopicImage;

/// Makes a stored copy ready to be served: clears the mark of an unfinished move, and on a single broker continues the
/// remote log. Fails like a change to the store, and can then be repeated. Lane only.
protocol::Result<void> prepare_to_serve(HostedStore& store, storage::PartitionId stored, const TopicImage& topic,
                                        std::int32_t index, bool is_clustered);

}  // namespace braid::broker

#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <optional>

#include "broker/partition/partition_registry.h"
#include "broker/partition/read/time_lookup.h"
#include "broker/runtime/workers.h"
#include "protocol/base/result.h"

namespace braid::broker {

/// Reads one partition for the broker itself, on a reader thread if that waits for the disk. VisibleReader reads for
/// clients. The partition may be deleted meanwhile. Lane.
boost::asio::awaitable<protocol::Result<storage::ReadBatches>> read_batches(const Partition& partition,
                                                                            storage::ReadRequest request);

/// The first record that readers see with at least this timestamp; none: there is none. Lane.
boost::asio::awaitable<protocol::Result<std::optional<TimedRecord>>> find_time(PartitionRegistry& registry,
                                                                               Workers& workers, protocol::Uuid topic,
                                                                               std::int32_t partition,
                                                                               std::int64_t timestamp);

/// The first of the records that have the greatest timestamp; none: there is no record with a timestamp. Lane.
boost::asio::awaitable<protocol::Result<std::optional<TimedRecord>>> find_greatest_time(PartitionRegistry& registry,
                                                                                        Workers& workers,
                                                                                        protocol::Uuid topic,
                                                                                        std::int32_t partition);

}  // namespace braid::broker

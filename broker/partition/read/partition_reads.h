#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <optional>

#include "broker/partition/partition_registry.h"
#include "broker/partition/read/time_lookup.h"
#include "broker/runtime/workers.h"
#include "protocol/base/result.h"

namespace braid::broker {

/// Reads one partition's local log for the broker itself, on a reader thread if that waits for the disk. VisibleReader
/// reads for clients. The partition may be deleted meanwhile. Lane.
boost::asio::awaitable<protocol::Result<storage::ReadBatches>> read_batches(const Partition& partition,
                                                                            storage::ReadRequest request);

struct TimeLookup {
  PartitionRegistry& registry;
  Workers& workers;
  protocol::Uuid topic;
  std::int32_t partition = 0;
  protocol::Instant remote_deadline;  // a look-up that still waits for the object store then fails with remote_pending
};

/// The first record that readers see with at least this timestamp; none: there is none. Lane.
boost::asio::awaitable<protocol::Result<std::optional<TimedRecord>>> find_time(TimeLookup lookup,
                                                                               std::int64_t timestamp);

/// The first of the records that have the greatest timestamp; none: there is no record with a timestamp. Lane.
boost::asio::awaitable<protocol::Result<std::optional<TimedRecord>>> find_greatest_time(TimeLookup lookup);

}  // namespace braid::broker

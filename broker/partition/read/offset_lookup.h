#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>

#include "broker/partition/epoch_end.h"
#include "broker/partition/partition_registry.h"
#include "protocol/base/result.h"

/// Offsets and leader epochs over both tiers. The log start itself is Partition::log_start(). Lane only.
namespace braid::broker {

/// The first offset that clients can read from the local log. Without tiering, it is the log start.
storage::Offset local_log_start(const Partition& partition);

/// Whether compaction may have removed records at this offset.
bool may_be_compacted(const Partition& partition, storage::Offset offset);

/// The leader epoch with which a client can validate a position at this record, or -1. It reads no object, so it works
/// during an outage. `batch_epoch` is the epoch of the record's batch if the caller has read it, and otherwise -1.
std::int32_t epoch_of_record(const Partition& partition, storage::Offset offset, std::int32_t batch_epoch);

/// Where a leader epoch ended. It needs the object store only if that was below the local start, and then fails with
/// remote_pending until the answer is loaded, or with remote_missing or remote_damaged.
protocol::Result<EpochEnd> find_epoch_end(const PartitionRegistry& registry, const Partition& partition,
                                          std::int32_t epoch);
/// Like find_epoch_end(), but waits up to lookup_timeout() while the result is pending. Fails with not_leader if the
/// partition is closed meanwhile.
boost::asio::awaitable<protocol::Result<EpochEnd>> await_epoch_end(PartitionRegistry& registry, Partition& partition,
                                                                   std::int32_t epoch);

}  // namespace braid::broker

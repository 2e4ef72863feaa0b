#pragma once

#include <cstdint>

#include "broker/client/consumer.h"

namespace braid::client {

/// The search keeps an offset and a timestamp for each record.
inline constexpr std::int64_t kLastRecordsMax = 1'000'000;

/// Returns the positions from which a Consumer with these options, which must have `ends`, reads only the last `count`
/// of its records. Partitions are merged by timestamp. It counts records by reading them, because compaction,
/// transactions and views leave offsets without one. `timeout_seconds` bounds each request with its retries.
Outcome<PartitionOffsets> find_last_records(Cluster& cluster, const ConsumerOptions& options, std::int64_t count,
                                            double timeout_seconds);

}  // namespace braid::client

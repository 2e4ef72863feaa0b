#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>

#include "broker/client/cluster.h"

namespace braid::client {

/// The special timestamps of ListOffsets.
inline constexpr std::int64_t kLatest = -1;
inline constexpr std::int64_t kEarliest = -2;
inline constexpr std::int64_t kEarliestLocal = -4;
inline constexpr std::int64_t kLatestTiered = -5;

/// Offsets by partition.
using PartitionOffsets = std::map<std::int32_t, std::int64_t>;

struct OffsetQuery {
  std::int64_t timestamp = kLatest;
  bool read_committed = false;  // kLatest is then the last stable offset
  bool skip_offline = false;    // partitions without a leader are left out instead of waited for
};

/// Finds the first offset at or after a time, or the end if there is no such record. Retries until the deadline.
Outcome<PartitionOffsets> list_offsets(Cluster& cluster, const std::string& topic,
                                       std::span<const std::int32_t> partitions, const OffsetQuery& query,
                                       const Deadline& deadline);

/// The same for many topics, with one request to each leader.
ResultsByName<PartitionOffsets> list_offsets(Cluster& cluster, const TopicPartitions& wanted, const OffsetQuery& query,
                                             const Deadline& deadline);
/// One attempt of that, for those of the wanted topics that `metadata` covers.
ResultsByName<PartitionOffsets> list_offsets_once(Cluster& cluster, const ResultsByName<TopicMetadata>& metadata,
                                                  const TopicPartitions& wanted, const OffsetQuery& query,
                                                  const Deadline& deadline);
/// All partitions of the topics that were found.
TopicPartitions all_partitions_of(const ResultsByName<TopicMetadata>& topics);

/// One ListOffsets request to the leader of `partitions`. Adds all of them to `found`, or fails.
Outcome<> list_offsets_on(Connection& leader, const std::string& topic, std::span<const std::int32_t> partitions,
                          const OffsetQuery& query, PartitionOffsets& found, const Deadline& deadline);

}  // namespace braid::client

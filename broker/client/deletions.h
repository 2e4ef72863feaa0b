#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "broker/client/cluster.h"
#include "broker/client/offsets.h"

namespace braid::client {

// Deletes records and the offsets of groups. Repeating these requests is harmless, so each function retries until its
// deadline.

/// A result for every partition that was requested.
using PartitionResults = std::map<std::int32_t, Outcome<>>;

/// Deletes the records below the given offset of each partition.
PartitionResults delete_records(Cluster& cluster, const std::string& topic, const PartitionOffsets& offsets,
                                const Deadline& deadline);

/// Has a result for every partition. The coordinator refuses while a member of the group subscribes to the topic.
std::map<std::string, PartitionResults> delete_committed_offsets(Cluster& cluster, const std::string& group,
                                                                 const TopicPartitions& wanted,
                                                                 const Deadline& deadline);

/// Deletes a share group's start offsets and delivery state in whole topics. Fails while the group has members.
ResultsByName<> delete_share_offsets(Cluster& cluster, const std::string& group, Names topics,
                                     const Deadline& deadline);

}  // namespace braid::client

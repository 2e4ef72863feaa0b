#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <set>
#include <vector>

#include "protocol/base/uuid.h"

namespace braid::broker {

struct ConsumedPartition {
  protocol::Uuid topic;
  std::int32_t index = 0;

  auto operator<=>(const ConsumedPartition&) const = default;
};

using ConsumedPartitions = std::set<ConsumedPartition>;

/// Partitions, each with the member epoch in which it was assigned to its member (KIP-1251).
using AssignmentEpochs = std::map<ConsumedPartition, std::int32_t>;

/// Partition numbers by topic id, the form that messages and records use.
using PartitionsByTopic = std::map<protocol::Uuid, std::vector<std::int32_t>>;

inline PartitionsByTopic group_by_topic(const ConsumedPartitions& partitions) {
  PartitionsByTopic topics;
  for (const ConsumedPartition& partition : partitions) topics[partition.topic].push_back(partition.index);
  return topics;
}

inline PartitionsByTopic group_by_topic(const AssignmentEpochs& partitions) {
  PartitionsByTopic topics;
  for (const auto& [partition, epoch] : partitions) topics[partition.topic].push_back(partition.index);
  return topics;
}

}  // namespace braid::broker

#pragma once

#include <cstdint>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "broker/client/outcome.h"
#include "protocol/base/uuid.h"

namespace braid::client {

inline constexpr std::int32_t kNoLeader = -1;

struct PartitionMetadata {
  std::int32_t leader = kNoLeader;
  std::vector<std::int32_t> replicas = {};
  std::vector<std::int32_t> isr = {};
  std::int32_t leader_epoch = -1;
};

struct TopicMetadata {
  std::string name = {};
  protocol::Uuid id = {};  // unset before Kafka 2.8
  bool internal = false;
  std::vector<PartitionMetadata> partitions = {};          // by index
  protocol::ErrorCode error = protocol::ErrorCode::kNone;  // only Cluster::all_topics() returns topics with one

  std::int32_t partition_count() const { return static_cast<std::int32_t>(partitions.size()); }
  std::vector<std::int32_t> all_partitions() const;
  /// Fails unless the topic has this partition.
  Outcome<> require_partition(std::int32_t partition) const;
  /// Groups partitions by the id of their leader. Offline and unknown ones are under kNoLeader.
  std::map<std::int32_t, std::vector<std::int32_t>> by_leader(std::span<const std::int32_t> wanted) const;
  /// The retriable failure of an operation on such a partition.
  Failure no_leader(std::int32_t partition) const;
};

}  // namespace braid::client

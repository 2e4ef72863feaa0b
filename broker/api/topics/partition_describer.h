#pragma once

#include <cstdint>
#include <memory>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "broker/metadata/service/metadata_log.h"
#include "protocol/messages/entity.h"
#include "protocol/messages/error_code.h"

namespace braid::broker {

/// A partition as the clients of one listener see it.
struct PartitionDescription {
  protocol::ErrorCode error = protocol::ErrorCode::kNone;  // why a leader or a replica is missing
  protocol::BrokerId leader{-1};
  std::int32_t leader_epoch = -1;
  std::vector<protocol::BrokerId> replicas;
  std::vector<protocol::BrokerId> isr;
  std::vector<protocol::BrokerId> eligible;
  std::vector<protocol::BrokerId> offline;
};

/// Describes the partitions of one response. Partitions in the same state share their lists.
class PartitionDescriber {
 public:
  /// kOmit leaves offline replicas out of all lists, and reports their partitions with REPLICA_NOT_AVAILABLE.
  enum class OfflineReplicas : std::uint8_t { kList, kOmit };

  /// Whether a follower that serves only reads, in place of a lost `async` leader, is named as the leader.
  enum class ReadOnlyLeaders : std::uint8_t { kName, kOmit };

  /// The arguments must outlive this object.
  PartitionDescriber(MetadataLog& metadata, const MetadataImage& image, std::string_view listener,
                     OfflineReplicas offline = OfflineReplicas::kList,
                     ReadOnlyLeaders read_only = ReadOnlyLeaders::kName);

  /// Sets the fields that Metadata and DescribeTopicPartitions have in common. The lists live as long as this object.
  template <class ResponsePartition>
  const PartitionDescription& fill(const TopicImage& topic, std::int32_t index, ResponsePartition& partition) {
    const PartitionDescription& description = describe(image_.stored_topic(topic), index);
    partition.partition_index = index;
    partition.leader_id = description.leader;
    partition.leader_epoch = has_opening_epochs_ ? metadata_.leader_epoch(topic.id, index) : description.leader_epoch;
    partition.replica_nodes = description.replicas;
    partition.isr_nodes = description.isr;
    partition.offline_replicas = description.offline;
    return description;
  }

 private:
  const PartitionDescription& describe(const TopicImage& topic, std::int32_t index);
  const PartitionDescription& describe(const PartitionState* state);

  const MetadataLog& metadata_;
  const MetadataImage& image_;
  const std::string_view listener_;
  const OfflineReplicas offline_;
  const ReadOnlyLeaders read_only_;
  const std::shared_ptr<const PartitionRegistry::Keys> local_offline_;
  const bool has_opening_epochs_;  // a single broker has a partition whose leader epoch is not 0
  PartitionDescription sole_replica_offline_;
  std::unordered_map<const PartitionState*, PartitionDescription> descriptions_;
};

}  // namespace braid::broker

#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "broker/metadata/cluster_records.h"

namespace braid::broker {

/// What a topic with these settings asks for, by this broker's defaults.
ReplicationPolicy replication_policy(const TopicSettings& settings);
/// The policy of a topic. It is the same on every broker, because keys that the topic does not set come from the
/// controller's defaults. An internal topic uses sync in place of async.
ReplicationPolicy replication_policy(const MetadataImage& image, const TopicImage& topic);

/// Collects the partition changes of one metadata decision.
class PartitionChanges {
 public:
  /// The state of a partition with the changes so far. Null if it has none.
  const PartitionState* state(const TopicImage& topic, std::int32_t index) const;
  /// Does nothing if the decision is empty.
  void add(const TopicImage& topic, std::int32_t index, LeadershipDecision decision);
  void set(const TopicImage& topic, std::int32_t index, PartitionState state);

  /// Whether further changes should wait for the next commit, which must fit into one etcd request.
  bool full() const;
  /// Returns `preceding`, followed by the records of all changes.
  std::vector<MetadataRecord> records(std::vector<MetadataRecord> preceding = {}) const;

 private:
  const PartitionImage* current(const TopicImage& topic, std::int32_t index) const;

  std::map<protocol::Uuid, std::map<std::int32_t, PartitionTable::Pointer>> topics_;
  std::size_t count_ = 0;
};

}  // namespace braid::broker

#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/metadata/service/metadata_log.h"
#include "broker/metadata/topics/partition_events.h"
#include "broker/runtime/api_error.h"
#include "broker/security/acl/permissions.h"

namespace braid::broker {

struct RestoredTopic;

/// The brokers of each new partition, preferred leader first.
using ReplicaAssignments = std::vector<std::vector<std::int32_t>>;

/// What a topic is to be; -1: the broker's default.
struct NewTopic {
  std::string name;
  std::int32_t partition_count = -1;
  std::int16_t replication_factor = -1;
  OwnConfigs configs;
  ReplicaAssignments assignments = {};                 // if not empty, it replaces the two counts
  std::shared_ptr<const MirrorState> mirror = {};      // set if it is a mirror
  std::shared_ptr<const RestoredTopic> restored = {};  // set if it comes from an object store
};

/// The result of creating, growing or deleting a topic.
struct TopicOutcome : ApiError {
  MetadataImage::TopicPointer topic = {};  // as it is, or would be, without an error
  std::int16_t replication_factor = 1;     // of a created topic
};

inline TopicOutcome topic_error(protocol::ErrorCode error, std::string message) {
  return {{error, std::move(message)}};
}

/// Keeps things by the names of topics, which must not come back with a new topic of an old name.
class TopicFollower {
 public:
  /// It is gone from the metadata.
  virtual void removed(const TopicImage& topic) = 0;
  /// Waits until nothing is left of removed topics, so that a start would not find it again either. False: there is no
  /// room to write that down.
  virtual boost::asio::awaitable<bool> forgotten() = 0;

 protected:
  ~TopicFollower() = default;
};

/// Makes, changes and removes topics: decides by what the metadata log says, writes what it decides, and follows up in
/// the stores. Outcomes are durable. The lane's; rules as in Kafka's controller.
class Topics {
 public:
  /// Both outlive it.
  Topics(PartitionRegistry& registry, MetadataLog& metadata);

  /// Why no topic can be made by this name; none: one can.
  std::optional<TopicOutcome> name_objection(const std::string& name) const;
  /// Why it can't be made; none: it can.
  std::optional<TopicOutcome> objection(const NewTopic& wanted) const;
  /// The topic as create() would make it, with an id that nothing will have.
  TopicOutcome preview(const NewTopic& wanted) const;
  boost::asio::awaitable<TopicOutcome> create(NewTopic wanted);
  /// Outlives it, or what is asked of it. Once, before the first removal.
  void follow(TopicFollower& follower) { follower_ = &follower; }
  /// All of its records are gone for good. The permissions decide what happens to its views and schedule topics, as in
  /// plan_topic_removal(), and the message of a success describes that.
  boost::asio::awaitable<TopicOutcome> remove(protocol::Uuid id, Permissions permissions = {});
  /// Why it can't get so many partitions: INVALID_PARTITIONS unless it has fewer now.
  std::optional<TopicOutcome> growth_objection(std::string_view name, std::int32_t partition_count,
                                               const std::optional<ReplicaAssignments>& assignments) const;
  boost::asio::awaitable<TopicOutcome> grow(std::string name, std::int32_t partition_count,
                                            std::optional<ReplicaAssignments> assignments = std::nullopt);

  /// What has happened to the partitions of all topics since the start.
  const PartitionEvents& events() const { return events_; }

 private:
  /// POLICY_VIOLATION if these further topics and partitions would exceed max.broker.partitions.
  std::optional<TopicOutcome> capacity_objection(std::int64_t added_topics, std::int64_t added_partitions) const;
  TopicImage planned(const NewTopic& wanted) const;
  void metadata_changed(const MetadataChange& change);

  PartitionRegistry& registry_;
  MetadataLog& metadata_;
  TopicFollower* follower_ = nullptr;
  PartitionEvents events_;
};

}  // namespace braid::broker

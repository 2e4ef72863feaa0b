#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/cluster/model/throttled_replicas.h"
#include "broker/config/resource_key.h"
#include "protocol/records/batch_validation.h"
#include "protocol/records/recompression.h"
#include "storage/cleaner/survey/policy.h"
#include "storage/flush_policy.h"

namespace braid::broker {

enum class ReplicationMode : std::uint8_t;
struct MirrorState;
struct RemoteTopic;
struct TieringSettings;

/// A tag view stores nothing and serves the matching records of its source: docs/guides/tags.md.
struct ViewSettings {
  std::string source;
  std::vector<std::string> tags;
  bool uses_queues = true;  // view.index
};

/// A schedule topic holds its records until they are due, and then the broker appends them to the target.
struct ScheduleSettings {
  std::string target;
  std::string header;
  std::int64_t delay_ms = 0;
  std::int64_t delay_ms_max = 0;
  std::int64_t delay_ms_min = 0;
  bool tombstones_cancel = true;  // otherwise they are delivered like any other record
};

/// A topic's configuration in the types that the code uses. Immutable.
struct TopicSettings {
  protocol::BatchRules rules;                          // but for `now` and what a request says
  std::optional<protocol::TargetCodec> recompression;  // compression.type; none: as the producer sent it
  std::string tag_header;                              // empty: no tags
  bool indexes_keys = false;
  std::optional<ViewSettings> view;
  std::optional<ScheduleSettings> schedule;
  std::int32_t in_sync_replicas_min = 1;
  ReplicationMode replication_mode = {};  // as configured; the mode in effect is in each PartitionState
  bool unclean_election = false;
  ThrottledReplicas leader_throttled = {};
  ThrottledReplicas follower_throttled = {};
  storage::SegmentPolicy segments;
  storage::FlushSettings flush;
  storage::CleaningPolicy cleaning;
  storage::Durability durability = storage::Durability::kSynced;  // what the high watermark waits for
  bool deletes = true;                                            // cleanup.policy holds delete
  std::shared_ptr<const MirrorState> mirror = {};                 // null unless the topic is or was mirrored
  std::shared_ptr<const TieringSettings> tiering = {};            // null unless remote.storage.enable is true
  std::shared_ptr<const RemoteTopic> remote = {};                 // null until a tiered topic has a generation
};

/// Values were checked when they were set. `broker` gives what the topic does not say.
std::shared_ptr<const TopicSettings> derive_topic_settings(const OwnConfigs& own, const Config& broker);

}  // namespace braid::broker

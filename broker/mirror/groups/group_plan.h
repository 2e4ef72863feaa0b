#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/client/group_commits.h"
#include "broker/partition/mirror_state.h"
#include "protocol/base/uuid.h"

/// Decides what becomes of one group's offsets: docs/internals/decisions/mirroring.md. There is no I/O and no clock.
namespace braid::broker {

/// A topic's name and a partition.
using GroupPartition = std::pair<std::string, std::int32_t>;

/// A committed offset on this cluster, or the start offset of a share group.
struct LocalOffset {
  std::int64_t offset = -1;  // -1: a share partition whose start is not decided
  std::string metadata = {};
  std::int32_t leader_epoch = -1;
  std::int64_t committed_at_ms = 0;
  bool is_copy = false;            // the mirror wrote it, and no client has used or replaced it
  bool is_pending = false;         // an open transaction may replace it
  std::int64_t rewound_from = -1;  // the higher offset that a client has replaced
  bool began_here = false;         // share.auto.offset.reset chose a share partition's start before any copy arrived
};

struct LocalGroup {
  bool exists = false;
  bool is_share = false;
  bool has_members = false;
  bool had_members = false;  // as far as its records tell
  std::map<GroupPartition, LocalOffset> offsets = {};
};

/// A local topic whose records are being copied, or a view of one.
struct FollowedTopic {
  protocol::Uuid id = {};
  std::int32_t partition_count = 0;
  std::string stored_name = {};  // its own, or that of the topic that it is a view of
  std::shared_ptr<const MirrorState> mirror = {};
};
using FollowedTopics = std::map<std::string, FollowedTopic>;

/// What the source said about a topic after the offsets were read. A topic that it has deleted, replaced or hidden is
/// not confirmed.
struct ConfirmedTopic {
  protocol::Uuid id = {};                          // the local one
  std::map<std::int32_t, std::int64_t> ends = {};  // of the copied records; a partition without a leader has none
  bool is_other_view = false;                      // the source's topic of this name is not the same view
};
using ConfirmedTopics = std::map<std::string, ConfirmedTopic>;

/// What a round remembers of a group for the next. Losing it only delays a deletion, or hides a change on the source
/// from a group that has moved.
struct GroupMemory {
  using Key = std::pair<protocol::Uuid, std::int32_t>;
  std::map<Key, std::int64_t> seen = {};  // the source's offsets that have been dealt with
  std::set<Key> missing = {};             // the copies that the last complete response lacked
};

struct PlannedOffset {
  std::string topic = {};
  protocol::Uuid topic_id = {};
  std::int32_t partition = 0;
  std::int64_t offset = -1;
  std::string metadata = {};
  std::int32_t leader_epoch = -1;
  bool is_copy = false;
};

/// What to do with one group. `is_share` is the kind of the local group that the writes and deletions are for.
struct GroupPlan {
  bool is_share = false;
  std::vector<PlannedOffset> writes = {};
  std::vector<PlannedOffset> deletions = {};  // of a share group, they cover whole topics
  /// The plan would do more if these topics were confirmed.
  std::set<std::string> unconfirmed = {};
  /// An error that concerns the whole group. A transient one holds up every promotion.
  MirrorError error = {};
  /// By stored topic: why some offsets have to wait. That holds up only the promotion of these topics.
  std::map<std::string, MirrorError> topic_errors = {};
  std::int64_t offset_count = 0;  // that the source has in followed topics
  bool has_moved = false;
  GroupMemory memory = {};  // once the plan has been carried out
};

struct GroupFacts {
  const std::string& id;
  bool is_share;  // on the source
  const client::GroupCommits& source;
  const LocalGroup& local;
  const FollowedTopics& topics;
  const ConfirmedTopics& confirmed;
};

struct GroupRules {
  bool marks_copies = true;  // every broker knows the marks
  bool has_share_groups = true;
  bool is_refresh = false;  // a promotion may follow
  std::int64_t now_ms = 0;
};

GroupPlan plan_group(const GroupFacts& facts, const GroupRules& rules, const GroupMemory& memory);

/// The error for a request about one group that failed on the source. It is transient only if a retry can help.
MirrorError source_group_error(const Failure& failure);
/// The error of what has to wait for the feature level.
MirrorError waits_for_upgrade(std::string_view what);

}  // namespace braid::broker

#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "broker/coordinator/groups/group_requests.h"
#include "protocol/base/uuid.h"

namespace braid::broker {

/// How a group's committed offsets expire at the moment (KIP-211).
struct OffsetExpiry {
  bool enabled = true;
  std::int64_t empty_since = -1;  // retention counts from this time, or with -1 from each commit
  bool keeps_subscribed = false;  // the offsets of subscribed topics stay
  bool keeps_group = false;       // the group stays even without offsets
};

class LiveGroup;

/// The groups that must hear of a topic's deletion, by topic id. Each group adds and removes its own entries.
using TopicWatchers = std::multimap<protocol::Uuid, LiveGroup*>;

/// What the coordinator needs from a group of any type. Requests of the type's own protocol go to the derived class.
/// Only a GroupTable destroys a group, so none of these functions does.
class LiveGroup {
 public:
  virtual ~LiveGroup() = default;

  virtual GroupType type() const = 0;
  /// For ListGroups, metrics and the explorer.
  virtual ListedGroup summary() const = 0;
  /// Adds a tombstone for each of its records. Offsets are not its records.
  virtual void write_tombstones(std::vector<GroupRecord>& records) const = 0;
  /// Whether DeleteGroups may delete it.
  virtual protocol::ErrorCode check_deletion() const {
    return summary().state == GroupState::kEmpty ? protocol::ErrorCode::kNone : protocol::ErrorCode::kNonEmptyGroup;
  }
  /// Whether a classic group may take over its id and its offsets.
  virtual bool is_replaceable() const { return summary().member_count == 0; }

  /// Validates OffsetCommit and TxnOffsetCommit.
  virtual protocol::ErrorCode check_commit(const CommitQuestion& request) = 0;
  /// Validates OffsetFetch.
  virtual protocol::ErrorCode check_fetch(std::optional<std::string_view> member_id, std::int32_t epoch) = 0;
  /// Validates OffsetDelete as a whole. The offsets of subscribed topics are refused separately.
  virtual protocol::ErrorCode check_offset_deletion() const { return protocol::ErrorCode::kNone; }
  virtual bool is_subscribed(std::string_view topic) const = 0;
  virtual OffsetExpiry offset_expiry() const = 0;

  /// When tick() has work. GroupTable::set_timer() must follow every change that makes it earlier.
  virtual std::optional<protocol::Instant> next_due() const { return std::nullopt; }
  virtual void tick(GroupTime /*time*/, GroupOutcome& /*out*/) {}

  // Groups that can wait for their next heartbeat compare GroupEnvironment::version() instead of using these three.

  /// Called when the group enters its table. The watchers outlive the group.
  virtual void watch_topics(TopicWatchers& /*watchers*/) {}
  /// Called after a topic that the group watches was deleted. The group must stop watching it.
  virtual void forget_topic(const protocol::Uuid& /*topic*/, GroupOutcome& /*out*/) {}
  /// Called after a load.
  virtual void forget_deleted_topics(GroupOutcome& /*out*/) {}
};

}  // namespace braid::broker

#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/consumer/consumer_heartbeat.h"
#include "broker/coordinator/groups/group_table.h"
#include "broker/share/members/share_group_records.h"
#include "broker/share/state/share_state.h"

namespace braid::broker {

/// The members of a share group (KIP-932) and their partitions. Members may have partitions in common, so nothing is
/// revoked: a member gets its target with its next heartbeat. The group also lists the partitions that have state in
/// __share_group_state, whose creation and deletion state_lifecycle.h carries out.
///
/// Every operation adds the records that describe its changes. There is no clock, disk or socket. One thread.
class ShareGroup final : public LiveGroup {
 public:
  static constexpr GroupType kType = GroupType::kShare;

  /// The environment must outlive this object. Every member gets a full session from `now`.
  ShareGroup(StoredShareGroup stored, const GroupEnvironment& environment, protocol::Instant now);
  ShareGroup(const ShareGroup&) = delete;
  ShareGroup& operator=(const ShareGroup&) = delete;
  ~ShareGroup() override;

  /// Finds the group, or creates it if the id is unused. Null if the id has another type.
  static ShareGroup* find_or_create(GroupTable& groups, std::string_view id, const GroupEnvironment& environment,
                                    GroupTime time, GroupOutcome& out);

  const StoredShareGroup& stored() const { return stored_; }
  bool is_empty() const { return stored_.members.empty(); }

  /// Handles a member that joins, stays or leaves. After an error the group is unchanged.
  ConsumerHeartbeatResult heartbeat(const ConsumerHeartbeat& request, GroupTime time, GroupOutcome& out);

  // -- the state of its partitions

  /// Lists partitions as initializing, so that they get state anew.
  /// `is_copy` says that the mirror does it, which keeps the topics among the copied ones or adds those without state.
  void begin_reset(const ConsumedPartitions& partitions, GroupOutcome& out, bool is_copy = false);
  /// Lists as deleting those of the topics that have state.
  void begin_deletion(const std::set<protocol::Uuid>& topics, GroupOutcome& out);
  bool has_state_of(const protocol::Uuid& topic) const;
  /// The calls that the initializing and the deleting partitions need. A further partition of a topic that the group
  /// already reads starts at offset 0, so that nothing is skipped that was written before the group noticed it.
  std::vector<StateCall> pending_calls() const;
  bool has_pending_calls() const { return !stored_.initializing.empty() || !stored_.deleting.empty(); }
  /// Takes the results of pending_calls(). What failed stays pending.
  void finish_calls(std::span<const StateCall> calls, GroupOutcome& out);
  /// Such calls are under way. No others may begin, and the group must not be deleted.
  bool is_busy = false;

  GroupType type() const override { return kType; }
  ListedGroup summary() const override;
  void write_tombstones(std::vector<GroupRecord>& records) const override;
  protocol::ErrorCode check_deletion() const override;
  bool is_replaceable() const override { return false; }
  // A share group has no committed offsets, and never expires.
  protocol::ErrorCode check_commit(const CommitQuestion& /*request*/) override {
    return protocol::ErrorCode::kGroupIdNotFound;
  }
  protocol::ErrorCode check_fetch(std::optional<std::string_view> /*member_id*/, std::int32_t /*epoch*/) override {
    return protocol::ErrorCode::kNone;
  }
  protocol::ErrorCode check_offset_deletion() const override { return protocol::ErrorCode::kGroupIdNotFound; }
  bool is_subscribed(std::string_view /*topic*/) const override { return false; }
  OffsetExpiry offset_expiry() const override { return {.enabled = false}; }
  std::optional<protocol::Instant> next_due() const override { return roster_.next_due(); }
  void tick(GroupTime time, GroupOutcome& out) override;
  void watch_topics(TopicWatchers& watchers) override;
  /// One record lists all topics, so a group with more than kShareTopicsRewrittenPerDeletionMax rewrites it after
  /// several deletions, or with its next heartbeat or load.
  void forget_topic(const protocol::Uuid& topic, GroupOutcome& out) override;
  void forget_deleted_topics(GroupOutcome& out) override;

 private:
  ConsumerHeartbeatResult check_sender(const ConsumerHeartbeat& request) const;
  /// Returns true if the member's subscription changed.
  bool update_profile(ShareMember& member, const ConsumerHeartbeat& request, GroupOutcome& out);
  void follow_environment(GroupOutcome& out);
  void follow_topics(bool members_changed, GroupOutcome& out);
  void compute_target(GroupTime time, GroupOutcome& out);
  /// Returns true if the member's partitions changed.
  bool adopt_target(ShareMember& member, GroupOutcome& out);
  void remove(const std::set<std::string>& member_ids, GroupOutcome& out);
  void forget_copies_without_state(GroupOutcome& out);
  void drop_topic(const protocol::Uuid& topic);
  void write_deletions(GroupOutcome& out);
  void watch(const protocol::Uuid& topic);
  void write(ShareRecordType type, GroupOutcome& out, const ShareMember* member = nullptr) const {
    out.records.push_back(share_record(type, stored_, member));
  }

  const GroupEnvironment& environment_;
  StoredShareGroup stored_;
  MemberRoster<ShareMember> roster_{stored_.members};
  GroupTiming timing_;
  TopicWatchers* watchers_ = nullptr;                          // null until the group is in a table
  std::map<protocol::Uuid, TopicWatchers::iterator> watched_;  // includes every topic that stored_ lists
  bool has_unwritten_marks_ = false;                           // of copied or uncopied topics that were deleted
  std::size_t unwritten_deletions_ = 0;                        // topics that only the records still list
  std::int64_t environment_version_ = -1;  // that follow_topics() saw; -1 after the state topics changed
};

extern const GroupKind kShareGroupKind;

/// ShareGroupHeartbeat. A join creates the group.
ConsumerHeartbeatResult share_heartbeat(GroupTable& groups, const GroupEnvironment& environment,
                                        const ConsumerHeartbeat& request, GroupTime time, GroupOutcome& out);

}  // namespace braid::broker

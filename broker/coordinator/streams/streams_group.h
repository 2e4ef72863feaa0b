#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/groups/group_kind.h"
#include "broker/coordinator/streams/streams_records.h"
#include "broker/coordinator/streams/task_reconciliation.h"
#include "broker/coordinator/streams/topology_plan.h"

namespace braid::broker {

/// A group's configuration, with the broker's values as defaults.
struct StreamsGroupConfig {
  GroupTiming timing = {};
  std::chrono::milliseconds initial_delay{};
  TaskAssignmentConfig assignment = {};
  std::size_t size_max = std::numeric_limits<std::int32_t>::max();
};

/// The threads of a Kafka Streams application, whose tasks the coordinator assigns (KIP-1071). A change of members,
/// topics or configuration raises the group epoch, the assignor computes a target for that epoch, and each member is
/// reconciled toward its target when it next calls.
///
/// Every operation adds the records that describe its changes, and cannot fail: the caller validates the request. There
/// is no clock, disk or socket. One thread.
class StreamsGroup final : public LiveGroup {
 public:
  static constexpr GroupType kType = GroupType::kStreams;

  /// The environment must outlive this object. Every member gets a full session from `now`.
  StreamsGroup(StoredStreamsGroup stored, const GroupEnvironment& environment, protocol::Instant now);
  StreamsGroup(const StreamsGroup&) = delete;
  StreamsGroup& operator=(const StreamsGroup&) = delete;

  const StoredStreamsGroup& stored() const { return stored_; }
  const MemberRoster<StreamsMember>& roster() const { return roster_; }
  /// For the topics that exist now.
  const TopologyPlan& plan();
  /// Rises when the endpoints of the members, or their tasks, change. It restarts with each load.
  std::int32_t endpoint_epoch() const { return endpoint_epoch_; }
  /// The member that asked the whole application to stop. It is forgotten when the group is empty.
  const std::optional<std::string>& shutdown_requester() const { return shutdown_requester_; }
  void request_shutdown(std::string_view member_id);

  /// For a group that has none.
  void set_topology(StreamsTopology topology, GroupOutcome& out);
  /// Finds or adds a joining member. A known instance keeps its tasks under `member_id`, which must not belong to
  /// another member. update() must follow.
  StreamsMember& admit(std::string_view member_id, std::optional<std::string_view> instance_id,
                       protocol::Instant first_assignment_due, GroupOutcome& out);
  /// Stores the profile, brings the group epoch and the target up to date, and restarts the member's session. Returns
  /// why the target has to wait, or nothing.
  std::string_view update(StreamsMember& member, StreamsProfile profile, const StreamsGroupConfig& config,
                          GroupTime time, GroupOutcome& out);
  /// Returns true if the member's assigned tasks changed.
  bool reconcile(StreamsMember& member, const std::optional<TasksByRole>& owned, protocol::Instant now,
                 GroupOutcome& out);
  /// A static member leaves for a while. It keeps its tasks until its session ends.
  void suspend(StreamsMember& member, GroupOutcome& out);
  void remove(const std::set<std::string>& member_ids, GroupOutcome& out);

  GroupType type() const override { return kType; }
  ListedGroup summary() const override;
  void write_tombstones(std::vector<GroupRecord>& records) const override;
  protocol::ErrorCode check_commit(const CommitQuestion& request) override;
  protocol::ErrorCode check_fetch(std::optional<std::string_view> member_id, std::int32_t epoch) override;
  bool is_subscribed(std::string_view topic) const override;
  OffsetExpiry offset_expiry() const override { return {.keeps_subscribed = true, .keeps_group = size() > 0}; }
  std::optional<protocol::Instant> next_due() const override { return roster_.next_due(); }
  void tick(GroupTime time, GroupOutcome& out) override;

 private:
  std::size_t size() const { return stored_.members.size(); }
  bool is_reconciled(const StreamsMember& member) const;
  void index_topology();
  void index(const StreamsMember& member);
  void unindex(const StreamsMember& member);
  void set_current(StreamsMember& member, CurrentTasks current, GroupOutcome& out);
  void compute_target(protocol::WallTime now, GroupOutcome& out);
  void write_member_tombstones(std::string_view member_id, std::vector<GroupRecord>& records) const;
  void endpoints_changed();

  const GroupEnvironment& environment_;
  StoredStreamsGroup stored_;
  MemberRoster<StreamsMember> roster_{stored_.members};
  TaskHolders holders_;
  std::multimap<std::string_view, const Subtopology*> readers_;  // of each input topic
  TopologyPlan plan_;
  std::int64_t plan_version_ = -1;  // of the environment
  protocol::Instant first_assignment_due_{};
  std::int32_t endpoint_epoch_ = 0;
  std::optional<std::string> shutdown_requester_;
};

extern const GroupKind kStreamsGroupKind;

}  // namespace braid::broker

#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/consumer/assignor.h"
#include "broker/coordinator/consumer/consumer_records.h"
#include "broker/coordinator/consumer/reconciliation.h"
#include "broker/coordinator/consumer/topic_pattern.h"
#include "broker/coordinator/membership/group_environment.h"
#include "protocol/messages/error_code.h"

namespace braid::broker {

/// The broker's static configuration of consumer groups.
struct ConsumerGroupSettings {
  bool enabled = true;
  bool allows_upgrade = true;
  bool allows_downgrade = true;
  std::size_t size_max = std::numeric_limits<std::int32_t>::max();
  std::vector<Assignor> assignors = {kUniformAssignor, kRangeAssignor};  // the first is the default
};

/// The time of one decision, and the place for its records.
struct ConsumerStep {
  protocol::Instant now;
  protocol::WallTime wall;
  std::vector<CoordinatorRecord>& records;
};

/// A group whose assignment the broker computes (KIP-848). A change of members, subscriptions or topics raises the
/// group epoch, the assignor computes a target for that epoch, and each member is reconciled toward its target when it
/// next calls. No partition is ever held by two members.
///
/// Every operation adds the records that describe its changes, and cannot fail: the caller validates the request. There
/// is no clock, disk or socket. One thread.
class ConsumerGroup {
 public:
  /// The settings and the environment must outlive this object. Every member gets a full session from `now`.
  ConsumerGroup(StoredConsumerGroup stored, const ConsumerGroupSettings& settings, const GroupEnvironment& environment,
                protocol::Instant now);
  ConsumerGroup(const ConsumerGroup&) = delete;
  ConsumerGroup& operator=(const ConsumerGroup&) = delete;

  const StoredConsumerGroup& stored() const { return stored_; }
  const GroupTiming& timing() const { return timing_; }
  std::size_t size() const { return stored_.members.size(); }
  std::size_t classic_member_count() const { return classic_member_count_; }
  /// The one that most members ask for, or the default.
  const Assignor& assignor() const;
  /// By name or by regular expression, whether or not they exist.
  SubscribedTopics subscribed_topics() const;
  /// The number of members that name each topic. Topics of regular expressions are in stored().
  const auto& topic_subscribers() const { return topic_subscribers_; }
  bool subscribes_to(std::string_view topic) const;
  /// The target is out of date, and the assignment interval has passed.
  bool target_is_due(protocol::WallTime now) const { return stored_.target_is_due(now, timing_.assignment_interval); }
  bool is_reconciled(const ConsumerMember& member) const;
  /// The member has something to revoke or to receive.
  bool can_progress(const ConsumerMember& member) const;

  // -- members

  MemberRoster<ConsumerMember>& roster() { return roster_; }
  const MemberRoster<ConsumerMember>& roster() const { return roster_; }
  ConsumerMember* find(std::string_view member_id) { return roster_.find(member_id); }
  bool has_room_for(std::string_view member_id, std::optional<std::string_view> instance_id) const {
    return roster_.has_room_for(member_id, instance_id, settings_.size_max);
  }

  /// Finds or adds a joining member. A known instance keeps its partitions under `member_id`, which must not belong to
  /// another member. update() must follow.
  ConsumerMember& admit(std::string_view member_id, std::optional<std::string_view> instance_id,
                        const ConsumerStep& step);
  /// Stores the member's profile, brings the group epoch and the target up to date, reconciles the member and restarts
  /// its session. `resolved` may be null. Returns true if the member's assigned partitions changed.
  bool update(ConsumerMember& member, ConsumerProfile profile, const ResolvedPattern* resolved,
              const OwnedPartitions& owned, const ConsumerStep& step);
  /// A static member leaves for a while. It keeps its partitions until its session ends.
  void suspend(ConsumerMember& member, const ConsumerStep& step);
  void remove(const std::set<std::string>& member_ids, const ConsumerStep& step);

  // -- the group as a whole

  /// Reads the group's configuration. Returns true if a subscribed topic was created, deleted or enlarged since the
  /// group epoch last rose.
  bool follow_environment();
  /// Adds all records, for a group that is new to the log. The next update() replaces the targets of a converted
  /// classic group if it was rebalancing, or if they leave out a subscribed partition.
  void write_all(bool was_rebalancing, const ConsumerStep& step);
  void write_tombstones(std::vector<CoordinatorRecord>& records) const;

  // -- timeouts

  void restart_session(ConsumerMember& member, protocol::Instant now);
  void start_rebalance_timeout(ConsumerMember& member, protocol::Instant now);

 private:
  using Counts = std::map<std::string, std::size_t, std::less<>>;

  void index_profile(const ConsumerMember& member, int change);
  void index_partitions(const ConsumerMember& member, int change);
  void write_member(const ConsumerMember& member, std::vector<CoordinatorRecord>& records) const;
  void write_member_tombstones(std::string_view member_id, std::vector<CoordinatorRecord>& records) const;
  void set_profile(ConsumerMember& member, ConsumerProfile profile, const ConsumerStep& step);
  void set_current(ConsumerMember& member, CurrentAssignment current, const ConsumerStep& step);
  bool set_pattern(const ResolvedPattern& resolved, const ConsumerStep& step);
  void drop_unused_patterns(const ConsumerStep& step);

  // consumer_group_assignment.cc
  std::int64_t metadata_hash() const { return topics_hash(subscribed_topics(), environment_); }
  std::set<protocol::Uuid> topic_ids_of(const ConsumerMember& member) const;
  bool holds_all_partitions() const;
  void raise_epoch(const ConsumerStep& step);
  void compute_target(const ConsumerStep& step);
  bool reconcile(ConsumerMember& member, const OwnedPartitions& owned, const ConsumerStep& step);

  const ConsumerGroupSettings& settings_;
  const GroupEnvironment& environment_;
  StoredConsumerGroup stored_;
  GroupTiming timing_;
  std::int64_t environment_version_ = -1;

  // Derived from the members.
  MemberRoster<ConsumerMember> roster_{stored_.members};
  Counts topic_subscribers_;
  Counts pattern_subscribers_;
  Counts assignor_votes_;
  std::size_t classic_member_count_ = 0;
  std::multiset<ConsumedPartition> held_;  // a converted classic group may have assigned a partition twice
};

}  // namespace braid::broker

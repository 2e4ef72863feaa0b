#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/consumer/consumer_heartbeat.h"
#include "broker/coordinator/groups/classic_rebalancer.h"
#include "broker/coordinator/groups/live_consumer_group.h"

namespace braid::broker {

/// The requests of consumer groups (KIP-848), including those of their classic members, and the migration between the
/// two types. A function that takes `out` may destroy the group.
class ConsumerProtocol {
 public:
  /// The arguments must outlive this object.
  ConsumerProtocol(const GroupSettings& settings, const GroupEnvironment& environment, GroupTable& groups,
                   ClassicRebalancer& rebalancer)
      : settings_(settings), environment_(environment), groups_(groups), rebalancer_(rebalancer) {}

  /// `out` must be empty.
  ConsumerHeartbeatResult heartbeat(const ConsumerHeartbeat& request, GroupTime time, GroupOutcome& out);
  void expire_consumers(ConsumerGroup& group, GroupTime time, GroupOutcome& out);

  // Classic members.
  JoinAnswer join_mixed(ConsumerGroup& group, const JoinQuestion& request, GroupTime time, GroupOutcome& out);
  SyncAnswer sync_mixed(ConsumerGroup& group, const SyncQuestion& request, GroupTime time);
  protocol::ErrorCode heartbeat_mixed(ConsumerGroup& group, const MemberClaim& claim, GroupTime time);
  std::vector<protocol::ErrorCode> leave_mixed(ConsumerGroup& group, const std::vector<Leaver>& leavers, GroupTime time,
                                               GroupOutcome& out);

 private:
  static ConsumerStep step_of(GroupTime time, GroupOutcome& out) { return {time.now, time.wall, out.records}; }
  static GroupEvent event_of(std::string_view message, const ConsumerGroup& group) {
    return {message, group.stored().id, group.stored().epoch, group.size()};
  }
  void set_timer(const ConsumerGroup& group) { groups_.set_timer(group.stored().id); }
  ConsumerHeartbeatResult begin_consumer_group(const ConsumerHeartbeat& request, GroupTime time, GroupOutcome& out);
  void remove_consumers(ConsumerGroup& group, const std::set<std::string>& member_ids, GroupTime time,
                        GroupOutcome& out);
  protocol::ErrorCode ask_to_rejoin(ConsumerGroup& group, ConsumerMember& member, GroupTime time);
  /// Fills `stored`, or returns what prevents the upgrade.
  std::optional<std::string_view> convert_members(const Group& classic, StoredConsumerGroup& stored) const;
  void downgrade_if_classic(const ConsumerGroup& group, std::int32_t generation, GroupTime time, GroupOutcome& out);

  const GroupSettings& settings_;
  const GroupEnvironment& environment_;
  GroupTable& groups_;
  ClassicRebalancer& rebalancer_;
};

}  // namespace braid::broker

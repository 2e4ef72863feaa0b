#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/groups/classic_rebalancer.h"

namespace braid::broker {

/// The requests of classic groups, by the rules of Kafka's coordinator (KIP-62, 134, 345, 389, 394, 814).
class ClassicProtocol {
 public:
  /// The arguments must outlive this object.
  ClassicProtocol(const GroupSettings& settings, GroupTable& groups, ClassicRebalancer& rebalancer)
      : settings_(settings), groups_(groups), rebalancer_(rebalancer) {}

  /// Builds a group from its validated record. Each member has a session timeout to show up.
  void load(const std::string& group_id, protocol::ByteView value, GroupTime time, GroupOutcome& out);

  // GroupMachine states the contracts.
  void join(const JoinQuestion& question, Ticket ticket, GroupTime time, GroupOutcome& out);
  void sync(const SyncQuestion& question, Ticket ticket, GroupTime time, GroupOutcome& out);
  protocol::ErrorCode heartbeat(std::string_view group_id, const MemberClaim& claim, GroupTime time);
  std::vector<protocol::ErrorCode> leave(std::string_view group_id, const std::vector<Leaver>& leavers, GroupTime time,
                                         GroupOutcome& out);
  /// A member's commit counts as a heartbeat.
  void offsets_committed(const CommitQuestion& question, GroupTime time);
  DescribedGroup describe(std::string_view group_id) const;

 private:
  Group* find(std::string_view group_id) const { return groups_.find_as<Group>(group_id); }

  protocol::ErrorCode check_room(Group* group, const JoinQuestion& question);
  void join_new(Group& group, const JoinQuestion& question, Ticket ticket, GroupTime time, GroupOutcome& out);
  void join_again(Group& group, const JoinQuestion& question, Ticket ticket, GroupTime time, GroupOutcome& out);
  void replace_static(Group& group, GroupMember& member, const JoinQuestion& question, Ticket ticket, GroupTime time,
                      GroupOutcome& out);
  void add_and_rebalance(Group& group, std::string member_id, const JoinQuestion& question, Ticket ticket,
                         GroupTime time, GroupOutcome& out);
  void update_and_rebalance(Group& group, GroupMember& member, const JoinQuestion& question, Ticket ticket,
                            GroupTime time, GroupOutcome& out);
  static void park_join(Group& group, GroupMember& member, Ticket ticket, GroupOutcome& out);
  static protocol::ErrorCode check_sync(Group& group, const SyncQuestion& question);
  void assign(Group& group, const SyncQuestion& question, GroupTime time, GroupOutcome& out);

  const GroupSettings& settings_;
  GroupTable& groups_;
  ClassicRebalancer& rebalancer_;
};

}  // namespace braid::broker

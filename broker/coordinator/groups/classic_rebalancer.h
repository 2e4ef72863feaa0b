#pragma once

#include <string_view>

#include "broker/coordinator/groups/group.h"
#include "broker/coordinator/groups/group_settings.h"
#include "broker/coordinator/groups/group_table.h"

namespace braid::broker {

/// Takes classic groups from one generation to the next: it runs their timers and responds to members that wait.
class ClassicRebalancer {
 public:
  /// The arguments must outlive this object.
  ClassicRebalancer(const GroupSettings& settings, GroupTable& groups)
      : settings_(settings), groups_(groups), timers_(groups.timers()) {}

  static void refuse_join(Ticket ticket, std::string_view member_id, protocol::ErrorCode error, GroupOutcome& out);
  static JoinAnswer joined_answer(const Group& group, const GroupMember& member);
  void answer_join(Group& group, GroupMember& member, JoinAnswer answer, GroupTime time, GroupOutcome& out);
  static void answer_sync(const Group& group, GroupMember& member, protocol::ErrorCode error, GroupOutcome& out);
  static void end_waiting(Group& group, GroupMember& member, protocol::ErrorCode error, GroupOutcome& out);
  void restart_session(GroupMember& member, GroupTime time);

  void rebalance_or_complete(Group& group, GroupTime time, GroupOutcome& out);
  void start_rebalance(Group& group, GroupTime time, GroupOutcome& out);
  static void remove_member(Group& group, GroupMember& member, protocol::ErrorCode error, GroupOutcome& out);

  // These may destroy the group.
  void after_removal(Group& group, GroupTime time, GroupOutcome& out);
  void drop_if_unused(Group& group);
  void timer_passed(const GroupTimer& timer, GroupTime time, GroupOutcome& out);

 private:
  void complete_join_if_ready(Group& group, GroupTime time, GroupOutcome& out);
  void complete_join(Group& group, GroupTime time, GroupOutcome& out);
  void extend_or_complete_first_join(Group& group, GroupTime time, GroupOutcome& out);
  void remove_unsynced(Group& group, GroupTime time, GroupOutcome& out);

  const GroupSettings& settings_;
  GroupTable& groups_;
  GroupTimers& timers_;
};

}  // namespace braid::broker

#include "broker/coordinator/groups/group_machine.h"

#include <string>

namespace braid::broker {

using protocol::ErrorCode;

GroupMachine::GroupMachine(const GroupSettings& settings, const GroupEnvironment& environment, GroupKinds kinds)
    : settings_(settings),
      environment_(environment),
      durable_(kinds),
      groups_(durable_),
      offsets_(settings, environment, groups_),
      rebalancer_(settings, groups_),
      classic_(settings, groups_, rebalancer_),
      consumers_(settings, environment, groups_, rebalancer_) {}

void GroupMachine::finish_loading(GroupTime time, GroupOutcome& out) {
  for (const auto& [id, durable] : durable_.groups()) {
    if (const GroupKind* const kind = durable.kind()) {
      const std::vector<StoredRecord> records = durable.stored_records();
      groups_.add(id, kind->load({id, records, settings_, environment_, time}));
    } else if (durable.metadata) {
      classic_.load(id, *durable.metadata, time, out);
    }
  }
}

void GroupMachine::join(const JoinQuestion& question, Ticket ticket, GroupTime time, GroupOutcome& out) {
  ConsumerGroup* const mixed = find_consumer_group(question.group_id);
  if (mixed == nullptr || mixed->size() == 0) return classic_.join(question, ticket, time, out);
  out.joins.emplace_back(ticket, consumers_.join_mixed(*mixed, question, time, out));
}

void GroupMachine::sync(const SyncQuestion& question, Ticket ticket, GroupTime time, GroupOutcome& out) {
  ConsumerGroup* const mixed = find_consumer_group(question.group_id);
  if (mixed == nullptr) return classic_.sync(question, ticket, time, out);
  out.syncs.emplace_back(ticket, consumers_.sync_mixed(*mixed, question, time));
}

ErrorCode GroupMachine::heartbeat(std::string_view group_id, const MemberClaim& claim, GroupTime time) {
  if (ConsumerGroup* const mixed = find_consumer_group(group_id))
    return consumers_.heartbeat_mixed(*mixed, claim, time);
  return classic_.heartbeat(group_id, claim, time);
}

std::vector<ErrorCode> GroupMachine::leave(std::string_view group_id, const std::vector<Leaver>& leavers,
                                           GroupTime time, GroupOutcome& out) {
  if (ConsumerGroup* const mixed = find_consumer_group(group_id))
    return consumers_.leave_mixed(*mixed, leavers, time, out);
  return classic_.leave(group_id, leavers, time, out);
}

std::vector<ErrorCode> GroupMachine::commit(const CommitQuestion& question, GroupTime time, GroupOutcome& out) {
  classic_.offsets_committed(question, time);
  return offsets_.commit(question, time, out);
}

ErrorCode GroupMachine::remove_group(std::string_view group_id, GroupOutcome& out) {
  if (!groups_.exists(group_id)) return ErrorCode::kGroupIdNotFound;
  const LiveGroup* const group = groups_.find(group_id);
  const ErrorCode error = group == nullptr ? ErrorCode::kNone : group->check_deletion();
  if (error != ErrorCode::kNone) return error;
  offsets_.delete_all(group_id, out);
  groups_.remove(group_id, out.records);
  return ErrorCode::kNone;
}

void GroupMachine::remove_topic(std::string_view name, const protocol::Uuid& id, GroupOutcome& out) {
  offsets_.remove_topic(name, out);
  groups_.forget_topic(id, out);
}

void GroupMachine::remove_unknown_topics(GroupOutcome& out) {
  offsets_.remove_unknown_topics(out);
  groups_.for_each([&](LiveGroup& group) { group.forget_deleted_topics(out); });
}

void GroupMachine::tick(GroupTime time, GroupOutcome& out) {
  // One that is set meanwhile waits for the next tick, also when it is due at once: this one ends, whatever timeouts
  // members ask for.
  GroupTimers due = groups_.timers().take_due(time.now);
  while (const GroupTimer* const timer = due.pop(time.now)) timer_passed(*timer, time, out);
}

void GroupMachine::timer_passed(const GroupTimer& timer, GroupTime time, GroupOutcome& out) {
  if (timer.kind() != GroupTimerKind::kGroup) return rebalancer_.timer_passed(timer, time, out);
  const std::string& id = timer.group_id();
  if (ConsumerGroup* const group = find_consumer_group(id)) return consumers_.expire_consumers(*group, time, out);
  groups_.find(id)->tick(time, out);
  groups_.set_timer(id);
}

void GroupMachine::end_waiting(ErrorCode error, GroupOutcome& out) {
  groups_.for_each([&](LiveGroup& each) {
    if (each.type() != GroupType::kClassic) return;
    auto& group = static_cast<Group&>(each);
    for (GroupMember& member : group.members()) ClassicRebalancer::end_waiting(group, member, error, out);
  });
}

}  // namespace braid::broker

#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "broker/coordinator/groups/classic_protocol.h"
#include "broker/coordinator/groups/consumer_protocol.h"
#include "broker/coordinator/groups/durable_groups.h"
#include "broker/coordinator/groups/group_table.h"
#include "broker/coordinator/groups/limits.h"
#include "broker/coordinator/groups/offset_store.h"
#include "protocol/base/result.h"
#include "protocol/messages/error_code.h"

namespace braid::broker {

/// The groups of one internal partition as a state machine: questions and timers look at the state and give
/// records and answers; what is durable changes only by replay() of those records, which the owner does in their order
/// when it has written them. Sessions and waiting members are soft: a start forgets them. No clock, no disk, no socket,
/// no randomness. One thread.
///
/// It owns the parts, and routes the requests that more than one type of group can receive. A group id has one type at
/// a time, and its offsets outlast a change of type.
class GroupMachine {
 public:
  /// All arguments must outlive this object.
  GroupMachine(const GroupSettings& settings, const GroupEnvironment& environment, GroupKinds kinds);
  GroupMachine(const GroupMachine&) = delete;
  GroupMachine& operator=(const GroupMachine&) = delete;

  GroupTable& groups() { return groups_; }
  const GroupTable& groups() const { return groups_; }
  OffsetStore& offsets() { return offsets_; }
  ConsumerProtocol& consumers() { return consumers_; }
  /// Null if there is none. Valid until the next decision.
  ConsumerGroup* find_consumer_group(std::string_view group_id) { return groups_.find_as<LiveConsumerGroup>(group_id); }

  // -- what is durable

  /// DurableGroups::replay.
  protocol::Result<void> replay(protocol::ByteView key, const std::optional<protocol::ByteView>& value,
                                RecordPlace place, std::int64_t producer_id = protocol::kNoProducerId) {
    return durable_.replay(key, value, place, producer_id);
  }
  void end_transaction(std::int64_t producer_id, bool commits) { durable_.end_transaction(producer_id, commits); }
  /// All records of a start were replayed: groups live again, and each member has a session timeout to show up.
  void finish_loading(GroupTime time, GroupOutcome& out);
  const DurableGroups& durable() const { return durable_; }

  // -- members

  /// Answered in this outcome or a later one.
  void join(const JoinQuestion& question, Ticket ticket, GroupTime time, GroupOutcome& out);
  void sync(const SyncQuestion& question, Ticket ticket, GroupTime time, GroupOutcome& out);
  protocol::ErrorCode heartbeat(std::string_view group_id, const MemberClaim& claim, GroupTime time);
  /// One error for each leaver.
  std::vector<protocol::ErrorCode> leave(std::string_view group_id, const std::vector<Leaver>& leavers, GroupTime time,
                                         GroupOutcome& out);

  /// OffsetStore::commit(), which also counts as a classic member's heartbeat.
  std::vector<protocol::ErrorCode> commit(const CommitQuestion& question, GroupTime time, GroupOutcome& out);

  // -- administration

  /// Dead: there is no such classic group.
  DescribedGroup describe(std::string_view group_id) const { return classic_.describe(group_id); }
  /// Deletes a group with its offsets. NON_EMPTY_GROUP, GROUP_ID_NOT_FOUND.
  protocol::ErrorCode remove_group(std::string_view group_id, GroupOutcome& out);
  /// Deletes what the groups store about a topic that is gone.
  void remove_topic(std::string_view name, const protocol::Uuid& id, GroupOutcome& out);
  /// The same after a load, for all topics that are gone.
  void remove_unknown_topics(GroupOutcome& out);

  // -- timers

  std::optional<protocol::Instant> next_due() const { return groups_.timers().next_due(); }
  /// Handles what is due by now; what becomes due by that is left for the next one.
  void tick(GroupTime time, GroupOutcome& out);
  /// Nobody waits any more: all get the error.
  void end_waiting(protocol::ErrorCode error, GroupOutcome& out);

 private:
  void timer_passed(const GroupTimer& timer, GroupTime time, GroupOutcome& out);

  const GroupSettings& settings_;
  const GroupEnvironment& environment_;
  DurableGroups durable_;
  GroupTable groups_;
  OffsetStore offsets_;
  ClassicRebalancer rebalancer_;
  ClassicProtocol classic_;
  ConsumerProtocol consumers_;
};

}  // namespace braid::broker

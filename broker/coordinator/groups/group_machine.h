#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/coordinator/consumer/consumer_heartbeat.h"
#include "broker/coordinator/groups/durable_groups.h"
#include "broker/coordinator/groups/group.h"
#include "broker/coordinator/groups/group_requests.h"
#include "broker/coordinator/groups/group_timers.h"
#include "broker/coordinator/groups/limits.h"
#include "broker/coordinator/runtime/limits.h"
#include "protocol/base/result.h"
#include "protocol/messages/error_code.h"

namespace braid::broker {

/// What the broker's configuration says about groups.
struct GroupSettings {
  std::chrono::milliseconds session_timeout_min{6'000};
  std::chrono::milliseconds session_timeout_max{1'800'000};
  std::chrono::milliseconds initial_rebalance_delay{3'000};
  std::size_t size_max = 2'147'483'647;
  std::size_t offset_metadata_length_max = 4096;               // as Java counts: UTF-16 units
  std::size_t decision_bytes_max = kCoordinatorBatchBytesMax;  // of records
  std::int64_t offsets_retention_ms = std::int64_t{10'080} * 60'000;
  bool stores_topic_ids = false;  // with offsets, which takes a record version that older tools do not know
  ConsumerGroupSettings consumer = {};

  bool allows_session(std::chrono::milliseconds timeout) const {
    return session_timeout_min <= timeout && timeout <= session_timeout_max;
  }
};

GroupState state_of(const ConsumerGroup& group);

/// The groups of one internal partition as a state machine: questions and timers look at the state and give
/// records and answers; what is durable changes only by replay() of those records, which the owner does in their order
/// when it has written them. Sessions and waiting members are soft: a start forgets them. No clock, no disk, no socket,
/// no randomness. One thread.
///
/// The rules are those of Kafka's group coordinator for the classic protocol (KIP-62, 134, 345, 389, 394, 814) and
/// for the consumer protocol (KIP-848). A group id has one of the two types at a time, and its offsets outlast both.
class GroupMachine {
 public:
  /// The settings and the environment must outlive this object.
  GroupMachine(const GroupSettings& settings, const GroupEnvironment& environment)
      : settings_(settings), environment_(environment) {}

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

  // -- consumer groups

  /// `out` must be empty.
  ConsumerHeartbeatResult consumer_heartbeat(const ConsumerHeartbeat& request, GroupTime time, GroupOutcome& out);
  /// Null if there is none. Valid until the next decision.
  ConsumerGroup* find_consumer_group(std::string_view group_id);
  /// The message for GROUP_ID_NOT_FOUND.
  std::string why_no_consumer_group(std::string_view group_id) const;

  // -- offsets

  /// A member of a consumer group that identifies itself must have its current epoch to fetch offsets.
  protocol::ErrorCode check_fetch(std::string_view group_id, std::optional<std::string_view> member_id,
                                  std::int32_t epoch);
  /// One error for each offset.
  std::vector<protocol::ErrorCode> commit(const CommitQuestion& question, GroupTime time, GroupOutcome& out);
  struct PartitionOfTopic {
    std::string_view topic;
    std::int32_t partition = 0;
  };
  struct DeletedOffsets {
    protocol::ErrorCode error = protocol::ErrorCode::kNone;  // of all
    std::vector<protocol::ErrorCode> errors;                 // of each, without it
  };
  DeletedOffsets delete_offsets(std::string_view group_id, const std::vector<PartitionOfTopic>& partitions,
                                GroupOutcome& out);
  /// Every group's offsets of a topic that is gone.
  void remove_topic(std::string_view topic, GroupOutcome& out);
  /// After a load: the offsets of topics that were deleted, or replaced, while nobody could write that down.
  void remove_unknown_topics(GroupOutcome& out);
  /// Forgets what has expired in some groups behind `after` (none: from the first), and groups that have nothing left;
  /// the last one looked at, none at the end.
  std::optional<std::string> expire_offsets(const std::optional<std::string>& after, GroupTime time, GroupOutcome& out);

  // -- administration

  /// Dead: there is no such classic group.
  DescribedGroup describe(std::string_view group_id);
  /// A group of either type. Dead if there is none.
  ListedGroup summarize(std::string_view group_id) const;
  std::vector<ListedGroup> list() const;
  /// NON_EMPTY_GROUP, GROUP_ID_NOT_FOUND.
  protocol::ErrorCode remove_group(std::string_view group_id, GroupOutcome& out);

  // -- timers

  std::optional<protocol::Instant> next_due() const { return timers_.next_due(); }
  /// Handles what is due by now; what becomes due by that is left for the next one.
  void tick(GroupTime time, GroupOutcome& out);
  /// Nobody waits any more: all get the error.
  void end_waiting(protocol::ErrorCode error, GroupOutcome& out);

  std::size_t group_count() const;

 private:
  struct TimedConsumerGroup {
    explicit TimedConsumerGroup(const std::string& id) : timer(GroupTimerKind::kConsumerGroup, id) {}
    std::unique_ptr<ConsumerGroup> group;
    GroupTimer timer;
  };

  void delete_membership(std::string_view group_id, GroupOutcome& out);
  Group* find(std::string_view group_id);
  void drop_if_unused(Group& group);

  // Answers.
  static void refuse_join(Ticket ticket, std::string_view member_id, protocol::ErrorCode error, GroupOutcome& out);
  void answer_join(Group& group, GroupMember& member, JoinAnswer answer, GroupTime time, GroupOutcome& out);
  static JoinAnswer joined_answer(const Group& group, const GroupMember& member);
  static void answer_sync(const Group& group, GroupMember& member, protocol::ErrorCode error, GroupOutcome& out);
  void restart_session(GroupMember& member, GroupTime time);
  static void end_waiting(Group& group, GroupMember& member, protocol::ErrorCode error, GroupOutcome& out);

  // Joining.
  protocol::ErrorCode check_room(Group* group, const JoinQuestion& question);
  void join_new(Group& group, const JoinQuestion& question, Ticket ticket, GroupTime time, GroupOutcome& out);
  void join_again(Group& group, const JoinQuestion& question, Ticket ticket, GroupTime time, GroupOutcome& out);
  void replace_static(Group& group, GroupMember& member, const JoinQuestion& question, Ticket ticket, GroupTime time,
                      GroupOutcome& out);
  void add_and_rebalance(Group& group, std::string member_id, const JoinQuestion& question, Ticket ticket,
                         GroupTime time, GroupOutcome& out);
  void update_and_rebalance(Group& group, GroupMember& member, const JoinQuestion& question, Ticket ticket,
                            GroupTime time, GroupOutcome& out);
  void park_join(Group& group, GroupMember& member, Ticket ticket, GroupOutcome& out);

  // Rebalancing.
  void rebalance_or_complete(Group& group, GroupTime time, GroupOutcome& out);
  void start_rebalance(Group& group, GroupTime time, GroupOutcome& out);
  void complete_join_if_ready(Group& group, GroupTime time, GroupOutcome& out);
  void complete_join(Group& group, GroupTime time, GroupOutcome& out);
  void extend_or_complete_first_join(Group& group, GroupTime time, GroupOutcome& out);
  void remove_member(Group& group, GroupMember& member, protocol::ErrorCode error, GroupOutcome& out);
  void after_removal(Group& group, GroupTime time, GroupOutcome& out);
  void remove_unsynced(Group& group, GroupTime time, GroupOutcome& out);
  void timer_passed(const GroupTimer& timer, GroupTime time, GroupOutcome& out);

  // Syncing.
  static protocol::ErrorCode check_sync(Group& group, const SyncQuestion& question);
  void assign(Group& group, const SyncQuestion& question, GroupTime time, GroupOutcome& out);

  // Consumer groups. A function that takes `out` may destroy the group.
  static ConsumerStep step_of(GroupTime time, GroupOutcome& out) { return {time.now, time.wall, out.records}; }
  static GroupEvent event_of(std::string_view message, const ConsumerGroup& group) {
    return {message, group.stored().id, group.stored().epoch, group.size()};
  }
  ConsumerHeartbeatResult begin_consumer_group(const ConsumerHeartbeat& request, GroupTime time, GroupOutcome& out);
  void add_consumer_group(std::unique_ptr<ConsumerGroup> group);
  void delete_consumer_group(const ConsumerGroup& group, GroupOutcome& out);
  void set_timer(const ConsumerGroup& group);
  void expire_consumers(ConsumerGroup& group, GroupTime time, GroupOutcome& out);
  void remove_consumers(ConsumerGroup& group, const std::set<std::string>& member_ids, GroupTime time,
                        GroupOutcome& out);

  // Their classic members.
  JoinAnswer join_mixed(ConsumerGroup& group, const JoinQuestion& request, GroupTime time, GroupOutcome& out);
  SyncAnswer sync_mixed(ConsumerGroup& group, const SyncQuestion& request, GroupTime time);
  protocol::ErrorCode heartbeat_mixed(ConsumerGroup& group, const MemberClaim& claim, GroupTime time);
  protocol::ErrorCode ask_to_rejoin(ConsumerGroup& group, ConsumerMember& member, GroupTime time);
  std::vector<protocol::ErrorCode> leave_mixed(ConsumerGroup& group, const std::vector<Leaver>& leavers, GroupTime time,
                                               GroupOutcome& out);

  // Migration.
  /// Fills `stored`, or returns what prevents the upgrade.
  std::optional<std::string_view> convert_members(const Group& classic, StoredConsumerGroup& stored) const;
  void downgrade_if_classic(const ConsumerGroup& group, std::int32_t generation, GroupTime time, GroupOutcome& out);

  // Offsets.
  protocol::ErrorCode check_commit(Group* group, const CommitQuestion& question);
  struct Expiry {
    bool ever = false;        // false: nothing expires now
    bool by_state = false;    // from when the group became empty, else from each commit
    std::int64_t since = -1;  // by_state
    Group::Topics kept_topics{};
  };
  static Expiry expiry_of(const Group* group);
  bool has_expired(const CommittedOffset& committed, const Expiry& expiry, GroupTime time) const;
  void expire_group(const std::string& group_id, const DurableGroups::DurableGroup& durable, GroupTime time,
                    GroupOutcome& out);

  const GroupSettings& settings_;
  const GroupEnvironment& environment_;
  DurableGroups durable_;
  GroupTimers timers_;
  std::map<std::string, std::unique_ptr<Group>, std::less<>> live_;  // classic groups that are more than offsets
  std::map<std::string, TimedConsumerGroup, std::less<>> consumer_groups_;
};

}  // namespace braid::broker

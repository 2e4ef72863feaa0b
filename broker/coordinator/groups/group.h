#pragma once

#include <boost/intrusive/list.hpp>
#include <boost/unordered/unordered_flat_map.hpp>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "broker/coordinator/groups/group_member.h"
#include "broker/coordinator/groups/group_requests.h"
#include "broker/coordinator/groups/group_state.h"
#include "broker/coordinator/groups/group_timers.h"
#include "broker/coordinator/groups/live_group.h"

namespace braid::broker {

/// One classic group as it lives: who is in it, who waits, what is agreed. It keeps its own counts right and knows the
/// rules that need no more than itself; what follows from what is ClassicProtocol's. Each change costs the same however
/// many members there are, but for what is said to look at all of them.
class Group final : public LiveGroup {
 public:
  using Members = boost::intrusive::list<GroupMember, boost::intrusive::constant_time_size<false>>;
  using Topics = std::set<std::string, std::less<>>;
  static constexpr GroupType kType = GroupType::kClassic;

  explicit Group(std::string id)
      : id_(std::move(id)), join_timer_(GroupTimerKind::kJoin, id_), sync_timer_(GroupTimerKind::kSync, id_) {}
  /// As its record says: Stable if it had members. Errc::malformed, Errc::unsupported_version.
  static protocol::Result<std::unique_ptr<Group>> from_record(const std::string& id, protocol::ByteView value);

  const std::string& id() const { return id_; }
  GroupState state() const { return state_; }
  /// The state before this one.
  GroupState previous_state() const { return previous_state_; }
  void enter(GroupState state, protocol::WallTime now);

  std::int32_t generation() const { return generation_; }
  const std::optional<std::string>& protocol_type() const { return protocol_type_; }
  const std::optional<std::string>& protocol_name() const { return protocol_name_; }
  const std::optional<std::string>& leader() const { return leader_; }
  bool is_leader(std::string_view member_id) const { return leader_ && *leader_ == member_id; }

  // -- members

  std::size_t size() const { return by_id_.size(); }
  /// In the order in which they joined.
  Members& members() { return members_; }
  const Members& members() const { return members_; }
  /// Null when there is none.
  GroupMember* find(std::string_view member_id);
  GroupMember* find_instance(std::string_view instance_id);
  /// Who claims to be a member is one, under this id: UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID.
  protocol::ErrorCode check_member(const MemberClaim& claim);
  GroupMember& add(std::string member_id, const JoinQuestion& question);
  /// Everything that a JoinGroup says about a member that is there.
  void update(GroupMember& member, const JoinQuestion& question);
  /// The same member, restarted: under its new id.
  void rename(GroupMember& member, const std::string& new_id);
  /// Its tickets were answered.
  void remove(GroupMember& member);

  void park_join(GroupMember& member, Ticket ticket);
  std::optional<Ticket> take_join(GroupMember& member);
  std::size_t waiting_for_join() const { return waiting_for_join_; }
  bool all_have_joined() const { return waiting_for_join_ == size() && pending_.empty(); }
  void set_sync_pending(GroupMember& member, bool pending);
  bool all_have_synced() const { return sync_pending_ == 0; }

  // -- member ids that were handed out and not used

  bool is_pending(std::string_view member_id) const { return pending_.find(member_id) != pending_.end(); }
  std::size_t pending_count() const { return pending_.size(); }
  GroupTimer& add_pending(const std::string& member_id);
  void remove_pending(std::string_view member_id);

  // -- what is agreed

  /// A member with these protocols could be one of them all: the type is theirs, and one of the protocols is
  /// everybody's.
  bool supports(std::string_view protocol_type, const std::vector<JoinProtocol>& protocols) const;
  /// By votes among what all support: each member for the first in its list. Looks at all members, of which there is
  /// one at least.
  std::string voted_protocol() const;
  /// The largest of its members'. Looks at all of them.
  std::chrono::milliseconds rebalance_timeout() const;
  /// The first that has joined, unless the leader did. False: nobody has. Looks at all members at worst.
  bool elect_joined_leader();
  void start_generation(protocol::WallTime now);
  /// Makes a converted consumer group stable in this generation.
  void resume_generation(std::int32_t number, protocol::WallTime now);
  /// What its consumers subscribed to when this generation began, also while they join again; none: one of them did not
  /// say so in a way that is known, there was no generation yet, or it is no group of consumers.
  const std::optional<Topics>& subscribed_topics() const { return subscribed_topics_; }
  /// Consumers of whom it is not known subscribe to everything, as in Kafka.
  bool is_subscribed(std::string_view topic) const override;
  bool uses_consumer_protocol() const { return protocol_type_ == "consumer"; }

  /// What the members of the current generation are told.
  std::vector<JoinedMember> joined_members() const;
  /// Members, assignments and generation.
  /// With `needs_rebalance` it names no leader, which makes the next load start one.
  GroupRecord record(bool needs_rebalance = false) const;

  GroupType type() const override { return kType; }
  ListedGroup summary() const override { return {id_, protocol_type_.value_or(""), state_, kType, size()}; }
  /// GroupTable writes the tombstone, if there is a record.
  void write_tombstones(std::vector<GroupRecord>& /*records*/) const override {}
  protocol::ErrorCode check_commit(const CommitQuestion& request) override;
  protocol::ErrorCode check_fetch(std::optional<std::string_view> /*member_id*/, std::int32_t /*epoch*/) override {
    return protocol::ErrorCode::kNone;
  }
  protocol::ErrorCode check_offset_deletion() const override;
  OffsetExpiry offset_expiry() const override;

  GroupTimer& join_timer() { return join_timer_; }
  GroupTimer& sync_timer() { return sync_timer_; }

  bool loaded_without_leader = false;
  // Of the first rebalance (KIP-134):
  bool member_added_meanwhile = false;
  std::chrono::milliseconds initial_delay_left{};
  /// When the members were asked to join again.
  protocol::Instant rebalance_started{};

 private:
  void count_protocols(const GroupMember& member, int change);
  std::optional<Topics> topics_of_members() const;

  const std::string id_;
  GroupState state_ = GroupState::kEmpty;
  GroupState previous_state_ = GroupState::kEmpty;
  std::int64_t state_since_ = -1;  // when it entered its state; -1: long ago
  std::int32_t generation_ = 0;
  std::optional<std::string> protocol_type_;
  std::optional<std::string> protocol_name_;
  std::optional<std::string> leader_;
  std::optional<Topics> subscribed_topics_;
  Members members_;
  boost::unordered_flat_map<std::string, std::unique_ptr<GroupMember>> by_id_;
  std::map<std::string, GroupMember*, std::less<>> by_instance_;
  std::map<std::string, GroupTimer, std::less<>> pending_;
  std::map<std::string, std::size_t, std::less<>> supporters_;  // of each protocol
  std::size_t waiting_for_join_ = 0;
  std::size_t sync_pending_ = 0;
  GroupTimer join_timer_;
  GroupTimer sync_timer_;
};

}  // namespace braid::broker

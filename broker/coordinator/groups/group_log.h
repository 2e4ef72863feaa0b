#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/unordered/unordered_flat_map.hpp>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/coordinator/groups/group_machine.h"
#include "broker/coordinator/runtime/coordinator_log.h"
#include "broker/runtime/trigger.h"
#include "broker/runtime/wake.h"

namespace braid::broker {

/// One partition of __consumer_offsets with the state machine of its groups, and the members that wait for a response.
class GroupLog final : public CoordinatorLog {
 public:
  /// All arguments must outlive this object.
  GroupLog(CoordinatorContext& context, Partition& led, const GroupSettings& settings,
           const GroupEnvironment& environment, GroupKinds kinds, Trigger& groups_changed)
      : CoordinatorLog(context, led), machine_(settings, environment, kinds), groups_changed_(groups_changed) {}

  GroupMachine& machine() { return machine_; }
  /// Carries out what the machine has just decided.
  void write(GroupOutcome outcome);

  /// The groups whose subscriptions may have changed, which after a load are all. The trigger fires when one is added,
  /// and its owner removes them.
  std::set<std::string>& changed_groups() { return changed_groups_; }

  Ticket next_ticket() { return Ticket{++last_ticket_}; }
  /// Call it once per ticket that was given to the machine, and then committed_by().
  boost::asio::awaitable<JoinAnswer> join_answer(Ticket ticket);
  boost::asio::awaitable<SyncAnswer> sync_answer(Ticket ticket);
  /// Responds to all waiting members with `error`.
  void end_waiting(protocol::ErrorCode error);

  /// Call it once for each check of offset expiry. No offset expires while commits are refused, nor for as many checks
  /// afterwards, up to `checks_max`, because the groups could not renew their offsets in that time.
  bool skips_expiry_check(std::int64_t checks_max);

  /// Deletes the topic's offsets, now or before the next request.
  void topic_removed(std::string_view name, const protocol::Uuid& id);

 private:
  template <class Answer>
  struct Answers {
    boost::unordered_flat_map<std::uint64_t, Answer> given;
    boost::unordered_flat_map<std::uint64_t, Wake*> awaited;
  };
  template <class Answer>
  void release(Answers<Answer>& answers, std::vector<std::pair<Ticket, Answer>>& released);
  template <class Answer>
  boost::asio::awaitable<Answer> answer_to(Answers<Answer>& answers, Ticket ticket);

  protocol::Result<void> replay(const ReplayedRecord& record) override {
    return machine_.replay(record.key, record.value, record.place, record.producer_id);
  }
  void replay_marker(const protocol::EndTxnMarker& marker) override {
    machine_.end_transaction(marker.producer_id, marker.type == protocol::ControlType::kCommit);
  }
  const LiveRecords& live_records() const override { return machine_.durable().live_records(); }
  std::vector<CoordinatorRecord> oldest(std::int64_t bytes_max) const override {
    return machine_.durable().oldest(bytes_max);
  }
  bool keeps_history() const override { return true; }
  void loaded() override;
  void resumed() override { forget_removed_topics(); }
  void resigned() override { end_waiting(protocol::ErrorCode::kNotCoordinator); }
  std::optional<protocol::Instant> next_due() const override { return machine_.next_due(); }
  void tick() override;

  GroupTime time() const { return {lane().clock().now(), lane().steady_now(), &lane().ages()}; }
  void forget_removed_topics();

  GroupMachine machine_;
  Trigger& groups_changed_;
  std::set<std::string> changed_groups_;
  std::vector<std::pair<std::string, protocol::Uuid>> removed_topics_;  // their offsets are not deleted yet
  std::int64_t expiry_checks_to_skip_ = 0;
  std::uint64_t last_ticket_ = 0;
  Answers<JoinAnswer> joins_;
  Answers<SyncAnswer> syncs_;
};

}  // namespace braid::broker

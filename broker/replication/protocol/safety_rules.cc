#include "broker/replication/protocol/safety_rules.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <tuple>

namespace braid::broker {
namespace {

storage::Offset end_of_epoch(const ReplicaLogView& log, std::size_t index) {
  return index + 1 < log.epochs.size() ? log.epochs[index + 1].start : log.end;
}

/// An epoch has one writer, so two logs are equal up to the shorter one's end of the last epoch that both have.
std::optional<storage::Offset> end_of_last_shared_epoch(const ReplicaLogView& first, const ReplicaLogView& second) {
  std::size_t first_count = first.epochs.size();
  std::size_t second_count = second.epochs.size();
  while (first_count > 0 && second_count > 0) {
    const auto order = first.epochs[first_count - 1].epoch <=> second.epochs[second_count - 1].epoch;
    if (std::is_eq(order))
      return std::min(end_of_epoch(first, first_count - 1), end_of_epoch(second, second_count - 1));
    --(std::is_gt(order) ? first_count : second_count);
  }
  return std::nullopt;
}

}  // namespace

storage::LeaderEpoch ReplicaLogView::epoch_at(storage::Offset offset) const {
  const auto later = std::ranges::upper_bound(epochs, offset, {}, &storage::EpochStart::start);
  return later == epochs.begin() ? later->epoch : std::prev(later)->epoch;
}

std::optional<storage::Offset> common_log_end(const ReplicaLogView& follower, const ReplicaLogView& leader) {
  if (const auto shared = end_of_last_shared_epoch(follower, leader)) {
    if (*shared < std::max(follower.start, leader.start)) return std::nullopt;
    return shared;
  }
  if (follower.start == leader.start) return follower.start;
  if (follower.start < leader.start || follower.start > leader.end || follower.epochs.empty()) return std::nullopt;
  // The follower deleted more than the leader. That is valid unless an unclean election reused those offsets.
  if (leader.epoch_at(storage::Offset{follower.start.value - 1}) > follower.epochs.front().epoch) return std::nullopt;
  return follower.start;
}

bool counts_as_in_sync(const PartitionState& state, const std::vector<ReplicaProposal::Member>& proposed,
                       BrokerId follower) {
  return has_broker(state.isr, follower) ||
         std::ranges::find(proposed, follower, &ReplicaProposal::Member::broker) != proposed.end();
}

bool may_join_isr(const BrokerStatus& status, BrokerEpoch caught_up) {
  return status.epoch == caught_up && status.alive && !status.stopping;
}

bool has_enough_replicas(const PartitionState& state) {
  if (state.mode != ReplicationMode::kMajority) return std::ssize(state.isr) >= state.min_isr;
  const auto voters = std::ranges::count_if(state.isr, [&](BrokerId id) { return !has_broker(state.adding, id); });
  return 2 * voters > std::ssize(state.replicas) - std::ssize(state.adding);
}

bool may_have_lost_records(const PartitionState& state, const BrokerStatus& status) {
  return (state.fsync ? status.store_epoch : status.crash_epoch) > state.broker_epoch;
}

bool is_majority_of(const BrokerIds& voters, const BrokerIds& members) {
  return 2 * std::ranges::count_if(voters, [&](BrokerId id) { return has_broker(members, id); }) > std::ssize(voters);
}

bool is_ahead_of(const ReplicaVote& first, const ReplicaVote& second) {
  return std::tie(first.adopted_epoch, first.end_offset) > std::tie(second.adopted_epoch, second.end_offset);
}

bool accepts_appends(const PartitionState& state) { return state.phase == PartitionPhase::kServing; }

bool last_leader_voted(const PartitionState& state) {
  return std::ranges::find(state.votes, state.last_leader, &ReplicaVote::broker) != state.votes.end();
}

bool accounts_for(const PartitionState& state, BrokerEpoch epoch) { return state.broker_epoch >= epoch; }

bool may_follow_log_start(const ReplicaLogView& leader, storage::Offset sent_end) { return sent_end == leader.end; }

bool must_hold_tombstones(const PartitionState& state, BrokerId follower) {
  return has_broker(state.replicas, follower);
}

bool can_spare_replica(PartitionState state, BrokerId replica) {
  std::erase_if(state.isr, [&](BrokerId id) { return id == replica || has_broker(state.unverified, id); });
  state.min_isr = 1;
  return state.phase == PartitionPhase::kServing && has_enough_replicas(state);
}

}  // namespace braid::broker

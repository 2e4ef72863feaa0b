#include "broker/replication/protocol/recovery_rules.h"

#include <algorithm>
#include <cstdint>

namespace braid::broker {

storage::Offset purge_limit(const PartitionState& state, storage::Offset fully_replicated,
                            const BrokerStatuses& brokers) {
  if (!brokers.has_feature(FeatureLevel::kFaultRecovery)) return fully_replicated;
  return std::min(fully_replicated, storage::Offset{std::max<std::int64_t>(state.purge_end, 0)});
}

bool may_raise_purge_end(const PartitionState& state) {
  return state.phase == PartitionPhase::kServing && state.recovering.empty() && state.unverified.empty();
}

bool must_copy_whole(const PartitionState& state, BrokerId self, const ReplicaLogView& follower,
                     const ReplicaLogView& leader, storage::Offset common_end) {
  const bool recovering = has_broker(state.recovering, self);
  // A crash during an earlier reset may have left only the end of the old log.
  if (recovering && follower.start > leader.start) return true;
  if (common_end <= follower.start) return false;
  // Compaction has removed records in favour of later ones that are now truncated.
  if (common_end < follower.compacted_end) return true;
  if (state.purge_end >= 0) return common_end < std::min(storage::Offset{state.purge_end}, leader.end);
  // A new replica may find a log from an earlier assignment. Once it is in the ISR, it is like any other replica.
  const bool is_new = has_broker(state.adding, self) && !has_broker(state.isr, self);
  return follower.is_compacted && common_end < leader.end && (recovering || is_new);
}

bool may_drop_state(const PartitionState& state, BrokerId self, bool has_offered_to_join) {
  return has_broker(state.recovering, self) && !has_offered_to_join;
}

bool must_keep_log(const PartitionState& state, BrokerId self, const ReplicaLogView& log, storage::Offset from,
                   bool rewrites_records) {
  return has_broker(state.recovering, self) && log.start < log.end && (from < log.end || rewrites_records);
}

bool may_replace_in_place(const PartitionState& state, BrokerId self) {
  return std::ranges::any_of(state.isr,
                             [&](BrokerId id) { return id != self && id != state.leader && is_verified(state, id); });
}

bool needs_verification(const PartitionState& state, const BrokerStatus& status) {
  return state.replicas.size() > 1 && status.crash_epoch > state.broker_epoch;
}

bool is_verified(const PartitionState& state, BrokerId replica) {
  return !has_broker(state.recovering, replica) && !has_broker(state.unverified, replica);
}

bool awaits_more_voters(const PartitionState& state, const BrokerStatuses& brokers, const BrokerIds& connected) {
  const auto runs = [&](BrokerId id) {
    return brokers.status(id).alive && has_broker(connected, id) && !has_broker(state.offline, id);
  };
  const auto runs_and_is_verified = [&](BrokerId id) {
    return runs(id) && is_verified(state, id) && brokers.status(id).epoch <= state.broker_epoch;
  };
  const auto is_missed = [&](BrokerId id) {
    return !runs(id) && !has_broker(state.recovering, id) && !has_broker(state.adding, id);
  };
  return !state.unverified.empty() && std::ranges::none_of(state.replicas, runs_and_is_verified) &&
         std::ranges::any_of(state.replicas, is_missed);
}

bool leader_lost_records(const ReplicaLogView& follower, const ReplicaLogView& leader, storage::Offset high_watermark,
                         storage::LeaderEpoch lossy_epoch) {
  if (lossy_epoch > follower.last_epoch() || leader.last_epoch() <= follower.last_epoch()) return false;
  // The epochs of deleted records may be gone before the log start shows it.
  if (high_watermark <= std::max(leader.start, leader.epochs.front().start)) return false;
  if (high_watermark <= follower.start) return high_watermark > leader.end;
  const auto common_end = common_log_end(follower, leader);
  return !common_end || *common_end < high_watermark;
}

bool drops_acknowledged_records(const ReplicaLogView& follower, const ReplicaLogView& leader,
                                storage::Offset high_watermark, storage::LeaderEpoch lossy_epoch) {
  const auto common_end = common_log_end(follower, leader);
  if (std::max(common_end.value_or(follower.start), leader.start) >= follower.end) return false;
  return lossy_epoch > follower.last_epoch() || (common_end && *common_end < high_watermark);
}

bool lacks_lost_records(const ReplicaLogView& log, const LeaderRefusal& refusal) {
  const storage::LeaderEpoch epoch{refusal.lost_epoch};
  const storage::Offset end{refusal.lost_end};
  if (log.last_epoch() <= epoch || end <= std::max(log.start, log.epochs.front().start)) return false;
  return log.end < end || log.epoch_at(storage::Offset{end.value - 1}) > epoch;
}

bool is_divergent(const PartitionState& state, const ReplicaVote& vote) {
  return state.refusal.divergent_epoch >= 0 && vote.adopted_epoch >= state.refusal.divergent_epoch;
}

bool contradicts_remote_log(const ReplicaLogView& log) {
  if (log.end < log.remote_end) return true;
  if (log.remote_epoch.value < 0 || log.epochs.empty()) return false;
  // The epochs of deleted records may be gone before the log start shows it.
  if (std::max(log.start, log.epochs.front().start) >= log.remote_end)
    return log.epochs.front().epoch < log.remote_epoch;
  return log.epoch_at(storage::Offset{log.remote_end.value - 1}) != log.remote_epoch;
}

}  // namespace braid::broker

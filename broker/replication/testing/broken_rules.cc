#include "broker/replication/testing/broken_rules.h"

#include <algorithm>
#include <array>

#include "broker/replication/protocol/recovery_rules.h"
#include "broker/tiering/rules/bucket_tasks.h"

namespace braid::broker {
namespace {

constexpr BrokenRule kNoTruncation{1, "a follower ignores epochs when it truncates"};
constexpr BrokenRule kEarlyShrink{2, "an ISR shrink counts before it is committed"};
constexpr BrokenRule kLateExpansion{2, "an ISR expansion counts only once it is committed"};
constexpr BrokenRule kNoBrokerEpoch{2, "an ISR expansion ignores broker epochs"};
constexpr BrokenRule kNoMinimum{3, "the high watermark moves below the minimum ISR"};
constexpr BrokenRule kTrustNewStore{4, "a replica with a new store stays eligible"};
constexpr BrokenRule kTrustUnsynced{4, "a replica that lost unsynced writes stays eligible"};
constexpr BrokenRule kMinorityElects{5, "a minority elects"};
constexpr BrokenRule kLongestWins{5, "the longest log wins, whatever its epoch"};
constexpr BrokenRule kNoDrain{6, "appends continue during a planned change"};
constexpr BrokenRule kAsyncFailover{6, "async elects without the last leader"};
constexpr BrokenRule kResumeEpoch{7, "a restarted broker resumes its old role"};
constexpr BrokenRule kEarlyLogStart{8, "a follower applies the log start while catching up"};
constexpr BrokenRule kIsrTombstones{8, "tombstones wait for the ISR only"};
constexpr BrokenRule kPartialRepair{11, "a repair keeps the log before the damage"};
constexpr BrokenRule kOldLogCatchesUp{11, "an old directory catches up past removed tombstones and markers"};
constexpr BrokenRule kEarlyDiscard{11, "a follower discards its log before the new copy is complete"};
constexpr BrokenRule kEarlyReset{11, "a follower drops its producer state before it is recovering"};
constexpr BrokenRule kTrustSnapshot{12, "a replica that crashed leads without a comparison"};
constexpr BrokenRule kSilentTruncation{12, "a follower truncates below its high watermark"};
constexpr BrokenRule kDivergentVotes{12, "the election after a refusal counts the refused leader's epochs"};
constexpr BrokenRule kEarlyLocalTrim{3, "local records go before their upload is committed", true};
constexpr BrokenRule kIgnoredRemoteLog{5, "a leader ignores the committed remote range", true};
constexpr BrokenRule kEarlyObjectDeletion{6, "objects go before the log start has passed them", true};
constexpr std::array kBrokenRules{&kNoTruncation,   &kEarlyShrink,    &kLateExpansion,    &kNoBrokerEpoch,
                                  &kNoMinimum,      &kTrustNewStore,  &kTrustUnsynced,    &kMinorityElects,
                                  &kLongestWins,    &kNoDrain,        &kAsyncFailover,    &kResumeEpoch,
                                  &kEarlyLogStart,  &kIsrTombstones,  &kPartialRepair,    &kOldLogCatchesUp,
                                  &kEarlyDiscard,   &kEarlyReset,     &kTrustSnapshot,    &kSilentTruncation,
                                  &kDivergentVotes, &kEarlyLocalTrim, &kIgnoredRemoteLog, &kEarlyObjectDeletion};

const BrokenRule* active_fault = nullptr;

}  // namespace

std::span<const BrokenRule* const> broken_rules() { return kBrokenRules; }

void break_rule(const BrokenRule* fault) { active_fault = fault; }

// Declares the real function and its replacement. CMakeLists.txt passes each symbol to the linker's --wrap.
#define BRAID_WRAP(name, symbol)                    \
  decltype(name) real_##name asm("__real_" symbol); \
  decltype(name) broken_##name asm("__wrap_" symbol)

// clang-format off
BRAID_WRAP(common_log_end, "_ZN5braid6broker14common_log_endERKNS0_14ReplicaLogViewES3_");
BRAID_WRAP(counts_as_in_sync, "_ZN5braid6broker17counts_as_in_syncERKNS0_14PartitionStateERKSt6vectorINS0_15ReplicaProposal6MemberESaIS6_EEi");
BRAID_WRAP(may_join_isr, "_ZN5braid6broker12may_join_isrERKNS0_12BrokerStatusEl");
BRAID_WRAP(has_enough_replicas, "_ZN5braid6broker19has_enough_replicasERKNS0_14PartitionStateE");
BRAID_WRAP(may_have_lost_records, "_ZN5braid6broker21may_have_lost_recordsERKNS0_14PartitionStateERKNS0_12BrokerStatusE");
BRAID_WRAP(is_majority_of, "_ZN5braid6broker14is_majority_ofERKSt6vectorIiSaIiEES5_");
BRAID_WRAP(is_ahead_of, "_ZN5braid6broker11is_ahead_ofERKNS0_11ReplicaVoteES3_");
BRAID_WRAP(accepts_appends, "_ZN5braid6broker15accepts_appendsERKNS0_14PartitionStateE");
BRAID_WRAP(last_leader_voted, "_ZN5braid6broker17last_leader_votedERKNS0_14PartitionStateE");
BRAID_WRAP(accounts_for, "_ZN5braid6broker12accounts_forERKNS0_14PartitionStateEl");
BRAID_WRAP(may_follow_log_start, "_ZN5braid6broker20may_follow_log_startERKNS0_14ReplicaLogViewENS_8protocol9StrongIntINS_7storage9OffsetTagElEE");
BRAID_WRAP(must_hold_tombstones, "_ZN5braid6broker20must_hold_tombstonesERKNS0_14PartitionStateEi");
BRAID_WRAP(must_copy_whole, "_ZN5braid6broker15must_copy_wholeERKNS0_14PartitionStateEiRKNS0_14ReplicaLogViewES6_NS_8protocol9StrongIntINS_7storage9OffsetTagElEE");
BRAID_WRAP(may_drop_state, "_ZN5braid6broker14may_drop_stateERKNS0_14PartitionStateEib");
BRAID_WRAP(must_keep_log, "_ZN5braid6broker13must_keep_logERKNS0_14PartitionStateEiRKNS0_14ReplicaLogViewENS_8protocol9StrongIntINS_7storage9OffsetTagElEEb");
BRAID_WRAP(needs_verification, "_ZN5braid6broker18needs_verificationERKNS0_14PartitionStateERKNS0_12BrokerStatusE");
BRAID_WRAP(leader_lost_records, "_ZN5braid6broker19leader_lost_recordsERKNS0_14ReplicaLogViewES3_NS_8protocol9StrongIntINS_7storage9OffsetTagElEENS5_INS6_14LeaderEpochTagEiEE");
BRAID_WRAP(is_divergent, "_ZN5braid6broker12is_divergentERKNS0_14PartitionStateERKNS0_11ReplicaVoteE");
BRAID_WRAP(local_deletion_end, "_ZN5braid6broker18local_deletion_endEPKNS0_15RemotePartitionERKNS0_15TieringSettingsE");
BRAID_WRAP(contradicts_remote_log, "_ZN5braid6broker22contradicts_remote_logERKNS0_14ReplicaLogViewE");
BRAID_WRAP(run_sweep, "_ZN5braid6broker9run_sweepERKNS0_11BucketPlaceERKNS0_15RemotePartitionE");
// clang-format on

std::optional<storage::Offset> broken_common_log_end(const ReplicaLogView& follower, const ReplicaLogView& leader) {
  const auto end = real_common_log_end(follower, leader);
  const storage::Offset shorter = std::min(follower.end, leader.end);
  return active_fault == &kNoTruncation && end && follower.last_epoch() <= leader.epoch_at(shorter) ? shorter : end;
}

bool broken_counts_as_in_sync(const PartitionState& state, const std::vector<ReplicaProposal::Member>& proposed,
                              BrokerId follower) {
  if (active_fault == &kEarlyShrink && !proposed.empty()) return real_counts_as_in_sync({}, proposed, follower);
  if (active_fault == &kLateExpansion) return real_counts_as_in_sync(state, {}, follower);
  return real_counts_as_in_sync(state, proposed, follower);
}

bool broken_may_join_isr(const BrokerStatus& status, BrokerEpoch caught_up) {
  return real_may_join_isr(status, active_fault == &kNoBrokerEpoch ? status.epoch : caught_up);
}

bool broken_has_enough_replicas(const PartitionState& state) {
  return (active_fault == &kNoMinimum && state.mode == ReplicationMode::kSync) || real_has_enough_replicas(state);
}

bool broken_may_have_lost_records(const PartitionState& state, const BrokerStatus& status) {
  BrokerStatus seen = status;
  if (active_fault == &kTrustNewStore) seen.store_epoch = 0;
  if (active_fault == &kTrustUnsynced) seen.crash_epoch = seen.store_epoch;
  return real_may_have_lost_records(state, seen);
}

bool broken_is_majority_of(const BrokerIds& voters, const BrokerIds& members) {
  return (active_fault == &kMinorityElects && !members.empty()) || real_is_majority_of(voters, members);
}

bool broken_is_ahead_of(const ReplicaVote& first, const ReplicaVote& second) {
  return active_fault == &kLongestWins ? first.end_offset > second.end_offset : real_is_ahead_of(first, second);
}

bool broken_accepts_appends(const PartitionState& state) {
  return active_fault == &kNoDrain || real_accepts_appends(state);
}

bool broken_last_leader_voted(const PartitionState& state) {
  return active_fault == &kAsyncFailover || real_last_leader_voted(state);
}

bool broken_accounts_for(const PartitionState& state, BrokerEpoch epoch) {
  return active_fault == &kResumeEpoch || real_accounts_for(state, epoch);
}

bool broken_may_follow_log_start(const ReplicaLogView& leader, storage::Offset sent_end) {
  return (active_fault == &kEarlyLogStart && sent_end >= leader.start) || real_may_follow_log_start(leader, sent_end);
}

bool broken_must_hold_tombstones(const PartitionState& state, BrokerId follower) {
  return active_fault == &kIsrTombstones ? has_broker(state.isr, follower) : real_must_hold_tombstones(state, follower);
}

bool broken_must_copy_whole(const PartitionState& state, BrokerId self, const ReplicaLogView& follower,
                            const ReplicaLogView& leader, storage::Offset common_end) {
  const bool repairs = common_end != real_common_log_end(follower, leader);
  if (active_fault == (repairs ? &kPartialRepair : &kOldLogCatchesUp)) return false;
  return real_must_copy_whole(state, self, follower, leader, common_end);
}

bool broken_may_drop_state(const PartitionState& state, BrokerId self, bool has_offered_to_join) {
  return active_fault == &kEarlyReset || real_may_drop_state(state, self, has_offered_to_join);
}

bool broken_must_keep_log(const PartitionState& state, BrokerId self, const ReplicaLogView& log, storage::Offset from,
                          bool rewrites_records) {
  return active_fault != &kEarlyDiscard && real_must_keep_log(state, self, log, from, rewrites_records);
}

bool broken_needs_verification(const PartitionState& state, const BrokerStatus& status) {
  return active_fault != &kTrustSnapshot && real_needs_verification(state, status);
}

bool broken_leader_lost_records(const ReplicaLogView& follower, const ReplicaLogView& leader,
                                storage::Offset high_watermark, storage::LeaderEpoch lossy_epoch) {
  return active_fault != &kSilentTruncation && real_leader_lost_records(follower, leader, high_watermark, lossy_epoch);
}

bool broken_is_divergent(const PartitionState& state, const ReplicaVote& vote) {
  return active_fault != &kDivergentVotes && real_is_divergent(state, vote);
}

storage::Offset broken_local_deletion_end(const RemotePartition* state, const TieringSettings& settings) {
  return active_fault == &kEarlyLocalTrim ? storage::Offset{INT64_MAX} : real_local_deletion_end(state, settings);
}

bool broken_contradicts_remote_log(const ReplicaLogView& log) {
  return active_fault != &kIgnoredRemoteLog && real_contradicts_remote_log(log);
}

ObjectResult<SweepResult> broken_run_sweep(const BucketPlace& place, const RemotePartition& state) {
  RemotePartition seen = state;
  if (active_fault == &kEarlyObjectDeletion) ++seen.manifest_start.value;
  return real_run_sweep(place, seen);
}

}  // namespace braid::broker

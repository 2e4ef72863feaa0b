#pragma once

#include <optional>
#include <span>
#include <vector>

#include "broker/cluster/model/partition_state.h"
#include "storage/types.h"

/// The conditions that the safety of replication rests on, numbered as in docs/internals/decisions/replication.md.
/// Leaders, followers and elections share them. The simulation must detect faulty versions of rules 1 to 8.
namespace braid::broker {

/// Valid until the log changes. It includes changes that are not durable yet, except that `start` may lag.
struct ReplicaLogView {
  storage::Offset start = {};
  storage::Offset end = {};
  std::span<const storage::EpochStart> epochs = {};  // the last one may have no records
  storage::Offset compacted_end = {};                // this replica's compaction has passed the records below it
  bool is_compacted = false;                         // by the topic's policy, now or earlier
  storage::Offset remote_end = {};                   // of a tiered partition, as committed
  storage::LeaderEpoch remote_epoch{-1};             // of the record before `remote_end`; -1: unknown

  storage::LeaderEpoch last_epoch() const { return epochs.empty() ? storage::LeaderEpoch{-1} : epochs.back().epoch; }
  /// The epoch in which the record at `offset` was or will be written. The log must have an epoch.
  storage::LeaderEpoch epoch_at(storage::Offset offset) const;
};

/// Rule 1: where the follower's log stops agreeing with the leader's. Empty if it must be discarded.
std::optional<storage::Offset> common_log_end(const ReplicaLogView& follower, const ReplicaLogView& leader);

/// Rule 2: whether the high watermark waits for a follower. `proposed` is the ISR that awaits its commit, if any.
bool counts_as_in_sync(const PartitionState& state, const std::vector<ReplicaProposal::Member>& proposed,
                       BrokerId follower);

/// Rule 2: whether the process that caught up is still the broker's current one, and is available.
bool may_join_isr(const BrokerStatus& status, BrokerEpoch caught_up);

/// Rule 3: whether the committed ISR is large enough for the partition's mode.
bool has_enough_replicas(const PartitionState& state);

/// Rule 4: whether a broker may have lost acknowledged records in a restart that the state does not account for.
bool may_have_lost_records(const PartitionState& state, const BrokerStatus& status);

/// Rule 5: whether `members` includes more than half of `voters`.
bool is_majority_of(const BrokerIds& voters, const BrokerIds& members);

/// Rule 5: whether the first log is more up to date than the second.
bool is_ahead_of(const ReplicaVote& first, const ReplicaVote& second);

/// Rule 6: whether the leader may append.
bool accepts_appends(const PartitionState& state);

/// Rule 6: whether the only replica that has every record acknowledged in `async` mode takes part in the election.
bool last_leader_voted(const PartitionState& state);

/// Rule 7: whether the state was decided after a process registered. Until then that process has no role in it.
bool accounts_for(const PartitionState& state, BrokerEpoch epoch);

/// Rule 8: whether a follower that was sent the log up to `sent_end` may be sent the leader's log start. Records
/// below that start may have been rewritten anywhere above it.
bool may_follow_log_start(const ReplicaLogView& leader, storage::Offset sent_end);

/// Rule 8: whether tombstones and transaction markers are kept until this follower holds them.
bool must_hold_tombstones(const PartitionState& state, BrokerId follower);

/// Rule 10: whether the rest of the ISR can serve the partition while this replica copies its log again.
bool can_spare_replica(PartitionState state, BrokerId replica);

}  // namespace braid::broker

#pragma once

#include "broker/replication/protocol/safety_rules.h"

/// Rules 11 and 12 of docs/internals/decisions/replication.md, for logs that have gone back in time: after a repair, or
/// a return from an old directory or a disk snapshot. The simulation must detect faulty versions of them.
namespace braid::broker {

/// Rule 11: a replica may remove the tombstones and transaction markers below this offset.
storage::Offset purge_limit(const PartitionState& state, storage::Offset fully_replicated,
                            const BrokerStatuses& brokers);

/// Rule 11: whether every replica is known to still hold what it has acknowledged.
bool may_raise_purge_end(const PartitionState& state);

/// Rule 11: whether the follower's records below `common_end` may lack changes that catching up would not bring.
bool must_copy_whole(const PartitionState& state, BrokerId self, const ReplicaLogView& follower,
                     const ReplicaLogView& leader, storage::Offset common_end);

/// Rule 11: whether a follower may drop its producer state, or committed records. No election may rely on it until the
/// leader has sent them again. One that `has_offered_to_join` in this leader epoch may be added to the ISR at any time.
bool may_drop_state(const PartitionState& state, BrokerId self, bool has_offered_to_join);

/// Rule 11: whether the log must stay until a complete copy can replace its records from `from` on. The leader has
/// deleted those below a higher offset, unless it `rewrites_records` before it deletes them.
bool must_keep_log(const PartitionState& state, BrokerId self, const ReplicaLogView& log, storage::Offset from,
                   bool rewrites_records);

/// Rule 11: whether a replica without space for a copy may discard its log first. Its records must survive if the
/// leader's disk fails meanwhile, or has a corrupt batch.
bool may_replace_in_place(const PartitionState& state, BrokerId self);

/// Rule 12: whether a broker has restarted after a crash that the state does not account for. Its disk may be a
/// snapshot, which only a comparison with other replicas can show.
bool needs_verification(const PartitionState& state, const BrokerStatus& status);

/// Whether the replica is neither recovering nor unverified.
bool is_verified(const PartitionState& state, BrokerId replica);

/// Rule 12: whether all running replicas have crashed, and one that may be intact is still down. A lease outlasts its
/// process, and a vote outlasts that lease, so a broker counts as running only if it is `connected`.
bool awaits_more_voters(const PartitionState& state, const BrokerStatuses& brokers, const BrokerIds& connected);

/// Rule 12: whether the leader lacks records below the follower's high watermark, and no election has reported that.
/// `lossy_epoch` is the one that the last lossy election started.
bool leader_lost_records(const ReplicaLogView& follower, const ReplicaLogView& leader, storage::Offset high_watermark,
                         storage::LeaderEpoch lossy_epoch);

/// Rule 12: whether following the leader removes records that a client may have been told are stored.
bool drops_acknowledged_records(const ReplicaLogView& follower, const ReplicaLogView& leader,
                                storage::Offset high_watermark, storage::LeaderEpoch lossy_epoch);

/// Rule 12: whether a log has moved on to a later epoch without the records that a refused leader lost. That leader's
/// own log may not show this epoch, if it wrote nothing in it.
bool lacks_lost_records(const ReplicaLogView& log, const LeaderRefusal& refusal);

/// Rule 12: whether the vote is for a log that continues that of a leader that had lost records.
bool is_divergent(const PartitionState& state, const ReplicaVote& vote);

/// Whether the log of a tiered partition ends below the committed remote end, or has another history than the remote
/// records. It must then restart at that end before it leads: docs/internals/decisions/tiered_storage.md.
bool contradicts_remote_log(const ReplicaLogView& log);

}  // namespace braid::broker

#pragma once

#include <cstdint>
#include <optional>

#include "broker/cluster/model/partition_state.h"

/// Every decision about a partition's leader, ISR, mode and reassignment, as pure functions of the current metadata.
/// Any broker may call them, provided that it commits the result only if the metadata has not changed in between.
/// Partitions are independent, so their changes may be split over several commits.
namespace braid::broker {

/// What a topic's configuration asks for.
struct ReplicationPolicy {
  ReplicationMode mode = ReplicationMode::kSync;
  std::int32_t min_isr = 1;
  bool fsync = true;
  bool unclean_election = false;

  bool operator==(const ReplicationPolicy&) const = default;
};

enum class ElectionKind : std::uint8_t {
  kNone,
  kClean,
  kLastResort,  // too many replicas may have lost records, so the longest log of all was chosen
  kUnclean,     // acknowledged records from `elected_end_offset` on may be lost
};

struct LeadershipChange {
  PartitionState state = {};
  ElectionKind election = ElectionKind::kNone;
  std::int64_t elected_end_offset = -1;  // of the new leader, if it was chosen by votes
};

/// Empty if the state stays as it is.
using LeadershipDecision = std::optional<LeadershipChange>;

/// The state of a new partition. `replicas` is not empty.
PartitionState initial_partition_state(BrokerIds replicas, const ReplicationPolicy& policy,
                                       const BrokerStatuses& brokers);

/// Reacts to brokers that died, restarted, returned or are stopping, and to a changed policy. The controller calls it
/// for every partition after such a change and when it takes office. The functions below include it.
LeadershipDecision reconcile_partition(const PartitionState& state, const ReplicationPolicy& policy,
                                       const BrokerStatuses& brokers);

/// Applies a replica's proposal, unless it is outdated.
LeadershipDecision apply_proposal(const PartitionState& state, const ReplicaProposal& proposal,
                                  const ReplicationPolicy& policy, const BrokerStatuses& brokers);

/// Starts a hand-over if the partition is serving and `successor` is in sync. It completes in a later change.
LeadershipDecision request_hand_over(const PartitionState& state, BrokerId successor, const ReplicationPolicy& policy,
                                     const BrokerStatuses& brokers);

/// The periodic hand-over to the preferred replica. It skips an impaired broker, which would hand the partition back.
LeadershipDecision restore_preferred_leader(const PartitionState& state, const ReplicationPolicy& policy,
                                            const BrokerStatuses& brokers);

/// Lets the current election finish with the votes of the live replicas, possibly in a later change.
LeadershipDecision request_unclean_election(const PartitionState& state, const ReplicationPolicy& policy,
                                            const BrokerStatuses& brokers);

/// Starts or redirects a reassignment. `target` is not empty and has no duplicates. original_replicas() cancels one.
LeadershipDecision request_reassignment(const PartitionState& state, const BrokerIds& target,
                                        const ReplicationPolicy& policy, const BrokerStatuses& brokers);

enum class ReplicaPresence : std::uint8_t {
  kOffline,          // its data directory has failed or is missing
  kReturned,         // it may have lost what was not fsynced
  kReturnedDamaged,  // it may have lost anything
};

/// A live broker reports on the directory of one of its replicas. An offline replica counts as crashed and dead. A
/// return always changes the state, and must be committed before the replica is used again.
LeadershipDecision report_presence(const PartitionState& state, BrokerId replica, ReplicaPresence presence,
                                   const ReplicationPolicy& policy, const BrokerStatuses& brokers);

/// Replaces a state from a backup, which may be outdated: the epochs rise by `margin`, and all replicas must vote.
PartitionState restored_partition_state(PartitionState state, std::int32_t margin);

/// The assignment before the current reassignment, and after it.
BrokerIds original_replicas(const PartitionState& state);
BrokerIds target_replicas(const PartitionState& state);

}  // namespace braid::broker

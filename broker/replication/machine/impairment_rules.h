#pragma once

#include "broker/replication/machine/replica_table.h"

/// What a leader does about slow disks and broken links: docs/internals/decisions/partial_failures.md. These rules only
/// choose among changes that are safe at any time.
namespace braid::broker {

/// Whether the members of the ISR that are much faster than `slow`, which may be the leader, can do without it.
/// `members` is the ISR as it would be otherwise.
bool can_do_without(const ReplicatorContext& context, const TrackedReplica& replica, BrokerIds members, BrokerId slow);

/// Whether a slow follower that is not in the ISR must stay out of it. Members that are stopping do not count.
bool keeps_out_slow_follower(const ReplicatorContext& context, const TrackedReplica& replica,
                             const FollowerProgress& follower);

/// The in-sync follower that should lead instead, because it is much faster, because requests fail between this broker
/// and all others, or because the follower reaches more leaders and either the partition has a coordinator or this
/// broker lacks several links. kNoBroker if there is none. Schedules the replica for the next tick if a peer's next
/// status may change that, and begins the hold-down.
BrokerId better_leader(ReplicatorContext& context, TrackedReplica& replica);

/// Without etcd the ISR cannot shrink, so producers would wait in vain and not look for another leader.
bool is_cut_off(const ReplicatorContext& context, const PartitionState& state);

}  // namespace braid::broker

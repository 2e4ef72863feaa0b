#pragma once

#include "broker/replication/machine/tracked_replica.h"

/// Assertions on the order of a replica's offsets. They abort the broker, so they state only what the state machines
/// guarantee for any input. Offsets from a peer or from the disk are validated before they are stored.
namespace braid::broker {

/// Checks a leader that has begun its epoch, after a step that started with the given high watermark.
void check_leader_order(const TrackedReplica& replica, storage::Offset previous_high_watermark);

/// Checks a follower after any transition. Its high watermark may fall, because an unclean election may truncate it.
void check_follower_order(const TrackedReplica& replica);

}  // namespace braid::broker

#pragma once

#include "protocol/base/clock.h"

namespace braid::broker {

class Partition;

/// On a new leader: appends the markers of the transactions that the last remote object leaves open, if the log lacks
/// them. It does so after an election that lost records, and after a restore. Returns false if the log has no space
/// yet.
bool write_spanning_markers(Partition& partition, protocol::WallTime now);

}  // namespace braid::broker

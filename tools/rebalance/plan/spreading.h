#pragma once

#include <cstddef>
#include <functional>

#include "tools/rebalance/plan/placement.h"

/// The steps from which plans are made. None puts a replica on a broker or in a directory that is not open or has no
/// room, and none of those that even something out brings a partition's replicas into fewer racks.
namespace braid::rebalance {

/// Selects replicas or partitions by their index.
using Selection = std::function<bool(std::size_t)>;

/// The broker for a further replica: in the rack that has the fewest of the partition, and there the least loaded one.
/// It is one that did not have the partition at the beginning. Placement::kNone if there is none.
std::size_t best_broker(const Placement& placement, const Placement::Partition& partition);

/// Moves replicas of the selected partitions out of racks that have two more of them than another one.
void separate_racks(Placement& placement, const Selection& partitions);

void spread_over_brokers(Placement& placement, const Selection& replicas);
void spread_over_directories(Placement& placement, const Selection& replicas);
/// Reorders the replicas of the selected partitions.
void spread_leaders(Placement& placement, const Selection& partitions);

}  // namespace braid::rebalance

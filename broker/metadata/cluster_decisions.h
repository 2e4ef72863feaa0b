#pragma once

#include <span>
#include <vector>

#include "broker/cluster/model/partition_state.h"
#include "broker/metadata/image.h"
#include "broker/metadata/records.h"

/// Decisions about all partitions of a cluster, for MetadataLog::commit.
namespace braid::broker {

/// The controller's reaction to changed brokers or configurations: it publishes its replication defaults, moves
/// leadership, and adds replicas to internal topics. The result is bounded; repeat until it is empty.
std::vector<MetadataRecord> reconcile_cluster(const MetadataImage& image);

/// Starts a hand-over to every preferred replica that is in sync but does not lead. Bounded like reconcile_cluster().
std::vector<MetadataRecord> balance_leaders(const MetadataImage& image);

/// Applies the proposals that are still valid. Pass at most kPartitionChangesPerCommitMax.
std::vector<MetadataRecord> apply_proposals(const MetadataImage& image, std::span<const ReplicaProposal> proposals);

}  // namespace braid::broker

#pragma once

#include <set>
#include <utility>

#include "broker/directories/replica_mover.h"

namespace braid::broker {

/// Decides about the stored copies of partitions that are not in use. Moves, interrupted creations, deletions during an
/// outage and restored backups leave such copies behind. Lane only.
class SpareCopies {
 public:
  /// The references must outlive this object.
  SpareCopies(PartitionRegistry& registry, MetadataLog& metadata, DirectoryLedger& ledger, const ReplicaMover& mover)
      : registry_(registry), metadata_(metadata), ledger_(ledger), mover_(mover) {}

  /// Deletes the copies that cannot be needed. `durable` is metadata that a power loss cannot take back.
  protocol::Result<void> remove(const MetadataImage& durable);
  /// Records the newest copy of an assigned replica that is not open, because a restored record does not know of later
  /// moves. With other replicas, the recorded copy catches up instead.
  void prefer_newest(const MetadataImage& durable, const PartitionName& key);

 private:
  bool keeps_unknown(const LogDirectory& directory, const storage::PartitionView& view);
  bool keeps_newer(const LogDirectory& directory, const storage::PartitionView& view);

  PartitionRegistry& registry_;
  MetadataLog& metadata_;
  DirectoryLedger& ledger_;
  const ReplicaMover& mover_;
  std::set<PartitionName> unknown_;                                        // reported by keeps_unknown()
  std::set<std::pair<PartitionName, storage::DirectoryId>> newer_copies_;  // reported by keeps_newer()
};

}  // namespace braid::broker

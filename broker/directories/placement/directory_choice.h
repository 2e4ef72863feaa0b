#pragma once

#include <cstdint>
#include <optional>
#include <set>

#include "broker/directories/disks/directory_ledger.h"
#include "broker/directories/placement/placement_rules.h"

namespace braid::broker {

/// Where a replica that the ledger does not have is to be stored.
struct DirectoryChoice {
  const LogDirectory* directory = nullptr;
  std::optional<storage::PartitionId> existing = {};  // a copy of the partition that is there already
  bool keeps_existing = false;                        // that copy becomes the replica
  /// The highest leader epoch of the copies in other directories whose records will have to be set aside.
  std::optional<storage::LeaderEpoch> replaced_epoch = {};
};

/// Gathers the DirectoryLoad of each online directory, and takes the lowest. At startup, a copy that exists stays where
/// it is: the broker had it before it gained directories, or before the ledger was restored. Lane only.
/// `internal_count` caches the number of internal partitions between the calls of one round, and begins empty.
DirectoryChoice choose_directory(StoreSet& stores, const DirectoryLedger& ledger, const MetadataImage& image,
                                 const TopicImage& topic, std::int32_t index, bool is_startup,
                                 std::optional<std::size_t>& internal_count);

/// Whether an online store has a copy of one of these partitions that was ever written to. Lane only.
bool has_stored_records(const StoreSet& stores, const MetadataImage& image, const std::set<PartitionName>& keys);

}  // namespace braid::broker

#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "broker/metadata/metadata_change.h"
#include "protocol/base/clock.h"
#include "storage/layout/directory_record.h"

/// The decisions of the placement that need no store.
namespace braid::broker {

using PartitionName = storage::DirectoryRecord::PartitionName;

/// Whether the image assigns a replica of the partition to this broker.
bool is_assigned_in(const MetadataImage& image, const PartitionName& key);
/// The partitions that the change has created or deleted, or whose replicas or leader it has changed.
std::vector<PartitionName> changed_partitions(const MetadataChange& change);
/// Whether another broker leads the partition, which must exist.
bool has_other_leader(const MetadataImage& image, const PartitionName& key);

/// A new partition goes to the directory that compares lowest.
struct DirectoryLoad {
  bool is_cordoned = false;
  bool is_full = false;
  std::size_t partition_count = 0;

  auto operator<=>(const DirectoryLoad&) const = default;
};

/// Where a new replica of the partition begins.
storage::Offset first_offset(const TopicImage& topic, std::int32_t index);
/// The leader epoch of a single broker's partition that is created anew after the loss of its directory.
storage::LeaderEpoch epoch_after_loss(protocol::WallTime now);

}  // namespace braid::broker

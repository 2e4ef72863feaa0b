#pragma once

#include <algorithm>
#include <cstdint>

#include "storage/env/file_system.h"

namespace braid::storage {

/// The sizes that depend on the volume. Space is freed a file at a time, so on a small volume the files, the reserve
/// and the preallocation must be small too: together they stay well within the fifth that operators keep free. Pure.
class VolumeSizes {
 public:
  /// A volume of unknown size counts as a large one.
  VolumeSizes() = default;
  explicit VolumeSizes(const DiskSpace& space) {
    if (space.total_bytes > 0) bytes_ = static_cast<std::int64_t>(std::min<std::uint64_t>(space.total_bytes, kLarge));
  }
  explicit VolumeSizes(std::int64_t volume_bytes) : bytes_(volume_bytes) {}

  /// Whether a file of this size takes too much of the volume to wait until all of it is dead.
  bool is_oversized(std::int64_t file_bytes) const { return file_bytes > std::max(bytes_ / 20, 2 * kMiB); }
  /// The size at which a CommitLog file is closed. A smaller file could not hold a batch of the default maximum size
  /// beside the blocks that are prepared and kept back. Any size but the default is used as it is.
  std::int64_t log_file_bytes(std::int64_t configured_bytes) const {
    const bool adapts = configured_bytes == kDefaultFileBytes && is_oversized(configured_bytes);
    return adapts ? share(64, 4 * kMiB) : configured_bytes;
  }
  /// The size at which a partition's segment is closed. Every partition has one that is partly dead.
  std::int64_t segment_bytes(std::int64_t configured_bytes, std::int64_t partition_bytes) const {
    if (!is_adapted(configured_bytes)) return configured_bytes;
    return std::min(configured_bytes, std::max({partition_bytes / 16, bytes_ / 1024, kMiB / 4}));
  }
  /// The reserve holds the live records of a log file while they are relocated, and the new files of their partitions.
  std::int64_t reserve_bytes_max() const { return share(64, 6 * kMiB); }
  /// How far the CommitLog is allocated beyond its end: half a file.
  std::int64_t prepared_bytes_max() const { return share(128, 2 * kMiB); }
  /// How many ConsumeQueue entries gather in memory before they are written. Up to five times as many wait there, and
  /// both checkpoints hold a copy of them.
  std::int64_t queue_round_bytes_max() const { return std::max(bytes_ / 256, kMiB / 4); }
  /// What producers leave free in the partition layout.
  std::int64_t headroom_bytes_max() const { return std::max(bytes_ / 32, std::min(bytes_ / 16, 2 * kMiB)); }

 private:
  static constexpr std::int64_t kMiB = std::int64_t{1} << 20;
  static constexpr std::int64_t kDefaultFileBytes = 1024 * kMiB;
  static constexpr std::int64_t kLarge = INT64_MAX / 2;

  /// A size that the operator has lowered is used as it is.
  bool is_adapted(std::int64_t configured_bytes) const {
    return configured_bytes >= kDefaultFileBytes && is_oversized(configured_bytes);
  }
  std::int64_t share(std::int64_t parts, std::int64_t bytes_min) const {
    return std::max(bytes_ / parts / kMiB * kMiB, bytes_min);
  }

  std::int64_t bytes_ = kLarge;
};

/// Whether optional work must not create files. A partition takes about four inodes for its first relocated segment and
/// as many for its ConsumeQueue, and a tenth of all inodes is left for new partitions and files.
constexpr bool is_short_of_inodes(const DiskSpace& space, std::uint64_t partitions) {
  constexpr std::uint64_t kInodesPerPartition = 8;
  constexpr std::uint64_t kSpareInodesMax = 100'000;
  return space.total_inodes > 0 &&
         space.available_inodes < std::min(space.total_inodes / 10, kSpareInodesMax) + kInodesPerPartition * partitions;
}

}  // namespace braid::storage

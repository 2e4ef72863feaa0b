#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "broker/cluster/model/partition_state.h"
#include "storage/env/file_system.h"
#include "storage/log_store.h"

/// High watermarks across restarts, so that committed records are readable before the other replicas are back, and
/// a follower can tell that its leader has lost some. Format: docs/internals/formats/high_watermarks.md.
namespace braid::broker {

inline constexpr std::string_view kHighWatermarkPath = "high-watermarks";

struct SavedHighWatermark {
  ReplicaKey key = {};
  storage::Offset offset = {};
  storage::LeaderEpoch epoch = {};  // of the record before the offset

  /// The part of it that holds for a log that may have been truncated and written again since.
  storage::Offset within(const storage::PartitionView& log) const;
  bool operator==(const SavedHighWatermark&) const = default;
};

/// Both wait for the disk. A missing file is empty, and a damaged one fails with corrupt.
protocol::Result<std::vector<SavedHighWatermark>> load_high_watermarks(storage::FileSystem& files);
protocol::Result<void> save_high_watermarks(storage::FileSystem& files, std::span<const SavedHighWatermark> all);

}  // namespace braid::broker

#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "storage/env/file_system.h"
#include "storage/index/tag_checksums.h"
#include "storage/index/tag_queue.h"

namespace braid::storage {

inline constexpr std::string_view kIndexCheckpointPath = "index.checkpoint";

struct IndexedId {
  TopicId topic;
  QueueId queue;
  auto operator<=>(const IndexedId&) const = default;
};

/// The indexes of one partition, and how far each is complete. Readers scan the records beyond that.
struct IndexedPartition {
  Offset start = {};
  LeaderEpoch epoch = {};               // when it was last indexed; reveals a truncation
  std::optional<Offset> keys_end = {};  // none: keys are not indexed
  std::string tag_header = {};
  std::optional<TagChecksums> checksums = {};
  std::vector<TagQueue> queues = {};

  /// From the end of the index that is furthest behind to the end of the one that is furthest ahead.
  OffsetSpan ends() const;
  /// Drops what concerns only offsets below `offset`, and lets every index continue from there at the earliest.
  void expire(Offset offset);
};

struct IndexFileInfo {
  std::int64_t created_ms = 0;
  std::int32_t next_entry = 1;
  std::map<IndexedId, Offset> ends = {};  // the file has entries of these partitions, below these offsets
};

/// Describes all index files of a shard: docs/internals/formats/index_checkpoint.md. Without it, they are rebuilt.
struct IndexCheckpoint {
  std::int64_t last_queue_id = 0;
  std::map<IndexedId, std::shared_ptr<const IndexedPartition>> partitions = {};
  std::vector<IndexFileInfo> files = {};  // oldest first
  /// Of the file, once the checkpoint is loaded or stored: the size of its first part, and its whole size. The second
  /// is 0 if the file ends with a torn change, after which nothing can be appended.
  std::uint64_t base_bytes = 0;
  std::uint64_t file_bytes = 0;
};

/// Returns an empty checkpoint if there is none. Fails with corrupt or an I/O error.
Result<IndexCheckpoint> load_index_checkpoint(FileSystem& files);
/// Stores the checkpoint atomically and durably, and sets its sizes. If `previous` is what the file holds, only the
/// difference may be written. It must be null after a failed call.
Result<void> store_index_checkpoint(FileSystem& files, IndexCheckpoint& checkpoint,
                                    const IndexCheckpoint* previous = nullptr);

}  // namespace braid::storage

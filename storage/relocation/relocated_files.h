#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "storage/env/file_syncs.h"
#include "storage/env/sync_tracker.h"
#include "storage/relocation/limits.h"
#include "storage/segment/segment.h"

namespace braid::storage {

inline constexpr std::string_view kRelocatedDirectory = "relocated";

/// Identifies a partition across restarts.
struct PartitionKey {
  TopicId topic = {};
  QueueId queue = {};
  auto operator<=>(const PartitionKey&) const = default;
};

struct RelocatedSegment {
  std::uint32_t generation = 0;  // part of the file name, so that compaction never overwrites a live file
  SegmentInfo info = {};
};

/// "relocated/<topic id in hex>-<partition>"
std::string relocated_directory(const PartitionKey& key);
/// The path of the segment's files without their suffix.
std::string relocated_stem(const PartitionKey& key, const RelocatedSegment& segment);

/// The directory of relocated segments. Every call waits for the disk. Any thread may read; only the cleaner writes.
class RelocatedFiles {
 public:
  /// The file system must outlive this object.
  explicit RelocatedFiles(FileSystem& files) : files_(files), cache_(files_, kOpenRelocatedFilesMax) {}

  FileSystem& file_system() { return files_; }
  FileCache& cache() { return cache_; }
  /// The partitions that have a directory.
  Result<std::set<PartitionKey>> list_partitions();
  /// `mappings` is as in ReadPlan.
  Result<ReadBatches> read(const PartitionKey& key, const RelocatedSegment& segment, const ReadRequest& request,
                           MappingCache* mappings = nullptr);
  /// Where a read() that failed with corrupt met the damage.
  FilePosition find_damage(const PartitionKey& key, const RelocatedSegment& segment, const ReadRequest& request);
  /// The first offset after `damaged` at which the segments can be read, or their end.
  Offset find_readable(const PartitionKey& key, std::span<const RelocatedSegment> segments, Offset damaged);
  /// What remains of the segment without the batches that end after `end`. Changes no file.
  Result<SegmentInfo> prefix(const PartitionKey& key, const RelocatedSegment& segment, Offset end);

  /// True if the segment's .log file is missing or too short, so that the records after it need a new segment.
  bool is_lost(const PartitionKey& key, const RelocatedSegment& segment);
  /// The last offset of each segment for which is_lost() has returned true since the last call.
  std::map<PartitionKey, Offset> take_lost();
  /// Removes the bytes that the segment's .log file has beyond its end.
  Result<void> shrink(const PartitionKey& key, const RelocatedSegment& segment);
  /// The files of newly written segments that need an fsync. An empty index needs none.
  PathSet paths_to_sync(const PartitionKey& key, std::span<const RelocatedSegment> segments);
  /// Makes the files from paths_to_sync() and the directories above them durable.
  Result<void> sync(const PathSet& paths) { return files_.sync(paths); }
  /// Deletes the partition's other files, and bytes beyond the end of its last segment. If a listed segment is missing,
  /// the files that may have replaced it stay, because the catalog may have lost that entry. Returns an unreadable
  /// offset of each listed segment that is missing, and of the last one if it is too short.
  Result<std::vector<Offset>> remove_unlisted(const PartitionKey& key, std::span<const RelocatedSegment> listed);

 private:
  std::shared_ptr<Segment> reader_of(const std::string& stem, const SegmentInfo& info);
  bool lacks_bytes(const PartitionKey& key, const RelocatedSegment& segment);

  SyncTracker files_;
  FileCache cache_;
  std::mutex mutex_;
  /// Recently read segments by stem. They keep the position and the read-ahead of a sequential reader.
  std::map<std::string, std::shared_ptr<Segment>> readers_;
  /// The stems of segments that prefix() has shortened and shrink() has not. Responses may refer to their dropped
  /// bytes.
  std::set<std::string> shortened_;
  std::map<PartitionKey, Offset> lost_;
};

}  // namespace braid::storage

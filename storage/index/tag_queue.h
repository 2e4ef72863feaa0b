#pragma once

#include <cstddef>
#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "storage/env/file_system.h"
#include "storage/index/candidates.h"

namespace braid::storage {

inline constexpr std::string_view kTagQueueDirectory = "tags";

/// The offsets of one partition whose records have one tag hash (docs/internals/formats/tag_queue.md). This value says
/// which part of the files is valid. The files only grow, so any thread may read through a copy while another appends.
struct TagQueue {
  std::int64_t hash = 0;
  std::int64_t id = 0;  // names the files; never reused
  Offset end;           // the queue is complete below this offset
  std::int64_t entry_count = 0;
  std::int64_t first_file = 0;
  std::vector<Offset> file_ends = {};  // from first_file on: the end of each file's last entry

  /// The path of the file that file_ends[index] describes.
  std::string path(std::size_t index) const;
  /// Lists the matches among `hashes`, whose first belongs to offset `first` <= end. Adds the files that need an fsync
  /// to `written`. After an error this copy must be discarded.
  Result<void> append(FileSystem& files, Offset first, std::span<const std::int64_t> hashes,
                      std::set<std::string>& written);
  /// Forgets the files that list only offsets below `start`.
  void expire(Offset start);
};

/// The union of the queues' entries in a prefix of `span`, which must begin below the end of each queue. Fails if a
/// file is missing or corrupt.
Result<Candidates> find_in_tag_queues(FileSystem& files, std::span<const TagQueue> queues, OffsetSpan span);

}  // namespace braid::storage

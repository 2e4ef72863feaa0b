#pragma once

#include <cstdint>
#include <map>
#include <string_view>
#include <vector>

#include "storage/index/index_checkpoint.h"
#include "storage/index/index_file_format.h"

namespace braid::storage {

struct KeyQuery {
  TopicId topic;
  std::string_view topic_name;
  std::string_view key;
  std::int64_t since = INT64_MIN;  // record timestamps, inclusive
  std::int64_t until = INT64_MAX;
};

/// What the IndexFiles say about one key. A default-constructed value rules nothing out.
struct KeyMatches {
  std::vector<RecordAddress> addresses = {};  // sorted
  std::map<QueueId, Offset> indexed_ends = {};

  bool indexed() const { return !indexed_ends.empty(); }
  /// The candidates in a prefix of `span`. They include all records that are not indexed yet.
  Candidates candidates(QueueId queue, OffsetSpan span) const;
};

/// Any thread or process, also while the files are written. Fails with too_large for a key with more than
/// kKeyChainEntriesMax entries, and with corrupt or an I/O error; the caller then scans.
Result<KeyMatches> look_up_key(FileSystem& files, const IndexCheckpoint& checkpoint, const KeyQuery& query,
                               const IndexGeometry& geometry = {});

/// Fails if a file that the checkpoint lists is missing or has lost entries.
Result<void> check_index_files(FileSystem& files, const IndexCheckpoint& checkpoint,
                               const IndexGeometry& geometry = {});

}  // namespace braid::storage

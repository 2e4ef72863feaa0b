#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "protocol/base/clock.h"
#include "protocol/records/record_scanner.h"
#include "storage/index/index_checkpoint.h"
#include "storage/index/index_file.h"

namespace braid::storage {

/// Writes the IndexFiles, the tag queues and their checkpoint. After an error, such as a full disk, the same call can
/// be repeated. One thread at a time; every call may wait for the disk.
class IndexWriter {
 public:
  /// The batches that hold the records of `span`, which begins where the partition's indexes continue.
  struct Input {
    IndexedId id;
    std::string_view topic_name;
    OffsetSpan span;
    std::span<const ByteView> batches;
  };

  /// `files` and `clock` must outlive this object. `existing` is the list of a checkpoint; other IndexFiles are removed
  /// by the next commit().
  IndexWriter(FileSystem& files, const protocol::Clock& clock, std::vector<IndexFileInfo> existing,
              const IndexGeometry& geometry = {})
      : files_(files), clock_(clock), geometry_(geometry), infos_(std::move(existing)) {}

  /// Extends the indexes of `partition`, which must be discarded after an error. Returns the tag hash of each offset.
  Result<std::vector<std::int64_t>> add(const Input& input, IndexedPartition& partition);
  /// Fills in checkpoint.files, makes everything durable, and removes the files that are no longer needed. The records
  /// that the checkpoint covers must be durable already.
  Result<void> commit(IndexCheckpoint& checkpoint);

 private:
  struct Key {
    std::int32_t hash = 0;
    Offset offset;
    std::int64_t timestamp = 0;
  };

  Result<std::vector<std::int64_t>> extract(const Input& input, const IndexedPartition& partition);
  Result<void> add_keys(const IndexedId& id);
  Result<void> prepare_index_file();
  Result<void> ensure_directory(std::string_view directory);
  void expire_index_files(const IndexCheckpoint& checkpoint);
  Result<void> sync();
  Result<void> remove_unlisted(const IndexCheckpoint& checkpoint);

  FileSystem& files_;
  const protocol::Clock& clock_;
  const IndexGeometry geometry_;
  std::vector<IndexFileInfo> infos_;
  std::optional<IndexFileWriter> active_;   // of infos_.back(); opened on first use
  std::set<std::string_view> directories_;  // that were written to
  std::set<std::string> unsynced_;
  protocol::RecordScanner records_;
  std::vector<Key> keys_;  // of the current input
};

}  // namespace braid::storage

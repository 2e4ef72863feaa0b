#pragma once

#include <cstdint>
#include <map>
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
#include "storage/index/key_deadlines.h"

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
  /// that the checkpoint covers must be durable already. `previous` is as for store_index_checkpoint().
  Result<void> commit(IndexCheckpoint& checkpoint, const IndexCheckpoint* previous = nullptr);

  // -- Erasing keys. An entry does not name its topic, so an IndexFile is replaced by indexing its records again. Only
  // add_again() uses the disk.

  void restore(KeyDeadlines deadlines) { deadlines_ = std::move(deadlines); }
  /// A new IndexFile is begun when the last one has this age.
  void set_roll_ms(std::int64_t roll_ms) { roll_ms_ = roll_ms; }
  /// The next commit() stores the deadlines that follow from the losses.
  void note_losses(const KeyLosses& losses);
  /// Begins to replace the oldest IndexFile whose deadline has come, and returns its records. Nothing if there is none,
  /// or if a replacement is under way.
  std::optional<std::map<IndexedId, OffsetSpan>> begin_replacement();
  bool awaits_records() const { return replacement_ && !replacement_->is_complete; }
  /// Adds the keys of records that are still served to the replacement. A failed call adds nothing.
  Result<void> add_again(const Input& input);
  /// All records have been added. The next commit() exchanges the files.
  void complete_replacement() { replacement_->is_complete = true; }

 private:
  struct Key {
    std::int32_t hash = 0;
    Offset offset;
    std::int64_t timestamp = 0;
  };

  struct Replacement {
    std::int64_t replaced_ms = 0;  // the two files, by their created_ms
    std::int64_t created_ms = 0;
    std::int64_t deadline_ms = INT64_MAX;  // from the losses since it was begun
    std::optional<IndexFileWriter> file = {};
    bool is_complete = false;
  };

  std::int64_t unused_name_ms() const;
  bool is_last_file_closed() const;
  Result<void> exchange_files();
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
  KeyDeadlines deadlines_;
  KeyDeadlines stored_deadlines_;
  std::optional<Replacement> replacement_;
  std::int64_t roll_ms_ = INT64_MAX;
};

}  // namespace braid::storage

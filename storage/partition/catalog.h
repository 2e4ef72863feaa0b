#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "storage/env/file_system.h"
#include "storage/log_store.h"
#include "storage/offsets/epoch_history.h"
#include "storage/segment/segment_format.h"

namespace braid::storage {

inline constexpr const char* kCatalogPath = "catalog";

/// The arguments of LogStore::keep_state.
struct KeptState {
  Offset as_of = {};
  Bytes bytes = {};
};

/// The durable state of one partition. The end of its last segment is its recovery point.
struct CatalogEntry {
  std::string directory = {};
  bool removed = false;
  PartitionSpec spec = {};  // `start` is the current log start offset
  EpochHistory epochs = {};
  KeptState kept = {};
  std::vector<SegmentInfo> segments = {};

  Offset end() const { return segments.empty() ? spec.start : segments.back().end; }
};

/// What a store may have done since its last clean shutdown, which decides what recovery must do.
enum class RunState : std::uint8_t {
  kClosed,       // nothing
  kSyncWrites,   // modified files
  kAsyncWrites,  // also shown records to consumers before their fsync
};

/// The file that lists the partitions: a journal in which a later entry replaces an earlier one of the same directory.
/// It does the job of Kafka's offset checkpoints and producer snapshots. See
/// docs/internals/formats/partition_layout.md. One thread at a time.
class Catalog {
 public:
  /// The file system must outlive the catalog.
  Catalog(FileSystem& files, std::size_t slack_bytes) : files_(files), slack_bytes_(slack_bytes) {}

  struct Contents {
    std::map<std::string, CatalogEntry> newest;  // the last intact entry of each directory, including removed ones
    std::set<std::string> doubtful;              // the directories that a damaged commit may have changed since
  };

  /// Returns the newest entry of each directory, including removed ones. Ignores a torn last commit, and damaged ones
  /// that later entries supersede. Fails with corrupt after other damage, and with foreign if the format is newer.
  Result<std::vector<CatalogEntry>> load();
  /// The first step of load(), which can also read a copy of the file.
  Result<Contents> read(const std::string& path);
  /// Whether the file holds a damaged commit.
  bool is_damaged() const { return is_damaged_; }
  /// Atomically replaces the file by one with only the live entries. This also creates a new catalog.
  Result<void> rewrite();
  /// Calls rewrite() if the file is damaged or mostly obsolete, and the disk has space. Removed directories must be
  /// gone by now.
  Result<void> compact();
  /// Stores the entries, at most one per directory, atomically and durably. Unchanged ones are not written again. May
  /// be repeated after a full disk.
  Result<void> commit(std::span<const CatalogEntry> entries);

  /// The directories of the partitions that have been committed and not removed.
  std::set<std::string> directories() const {
    std::set<std::string> all;
    for (const auto& [directory, entry] : live_) all.insert(all.end(), directory);
    return all;
  }

  RunState run_state() const { return run_state_; }
  Result<void> set_run_state(RunState state);

 private:
  Bytes encode_commit(std::span<const ByteView> entries) const;
  void remember(const CatalogEntry& entry, Bytes encoded);

  FileSystem& files_;
  const std::size_t slack_bytes_;
  std::map<std::string, Bytes> live_;  // encoded entries by directory
  std::size_t live_bytes_ = 0;
  std::size_t file_bytes_ = 0;  // up to the end of the last valid commit
  std::uint64_t sequence_ = 0;  // of that commit
  RunState run_state_ = RunState::kClosed;
  bool is_damaged_ = false;
};

}  // namespace braid::storage

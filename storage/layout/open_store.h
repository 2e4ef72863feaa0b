#pragma once

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "storage/commitlog/commit_log_store.h"
#include "storage/files/layout_kind.h"
#include "storage/partition/partition_store.h"

namespace braid::storage {

/// The layout of the store in the root of `files`, even a damaged one; nullopt if there is no store.
std::optional<Layout> detect_layout(FileSystem& files);

struct StoreOptions {
  Layout layout = Layout::kCommitLog;
  CommitLogOptions commit_log = {};
  PartitionOptions partition = {};
  protocol::WallTime now = {};
};

/// An open store of either layout. Exactly one of the pointers is set.
struct OpenedStore {
  std::unique_ptr<CommitLogStore> commit_log = {};
  std::unique_ptr<PartitionStore> partition = {};

  LogStore& store() const { return commit_log ? static_cast<LogStore&>(*commit_log) : *partition; }
  LogFootprint footprint() const { return commit_log ? commit_log->footprint() : partition->footprint(); }
  Result<void> close() const { return commit_log ? commit_log->close() : partition->close(); }
  /// Closes the files of a failed store whose threads have ended, so that they keep no space once its successor has
  /// deleted them. Reads that are still running stay safe. Any thread; may wait for the disk, and may be repeated.
  void abandon() const { commit_log ? commit_log->background().abandon() : partition->abandon(); }
};

struct OpenReport {
  std::string error;                  // why the store could not be opened
  std::vector<std::string> findings;  // what recovery repaired or discarded
  std::int64_t scanned_bytes = 0;     // beyond the last checkpoint
  bool lost_synced_data = false;      // a partition may end before what it once fsynced
};

/// Opens and recovers the store in the root of `files`, or creates it. A store of the other layout is left untouched
/// and fails with foreign. `files` must outlive the result.
Result<OpenedStore> open_store(FileSystem& files, const StoreOptions& options, OpenReport& report);

}  // namespace braid::storage

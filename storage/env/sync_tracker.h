#pragma once

#include <memory>
#include <mutex>
#include <string_view>

#include "storage/env/file_syncs.h"
#include "storage/env/passing_file_system.h"

namespace braid::storage {

/// Records which files and directories a job changes, so that the job can fsync exactly those. The fsync of a directory
/// commits the file system's journal, so it is skipped if no name in the directory has changed since the last one.
/// A directory that this object has never synced counts as changed, because a killed process may have changed it.
///
/// Changes that bypass this object must be synced by whoever makes them. Only files may be renamed. The object holds at
/// most one entry for each existing file and directory. It is thread-safe, but only one thread at a time may sync.
class SyncTracker final : public PassingFileSystem {
 public:
  using PassingFileSystem::PassingFileSystem;

  /// Makes durable the files that were opened with kCreate or kCreateNew since their last sync, their paths, and all
  /// renames and removals. Fails as sync_files() does.
  Result<void> sync_changes();
  /// Includes an existing file in the next sync_changes().
  void add(std::string_view path);
  /// Someone else may change the names in this directory and in those above it, without syncing them. The next sync of
  /// a file below one of them includes it again.
  void distrust(std::string_view directory);
  /// The contents of this file need no sync. Its name still does.
  void forget(std::string_view path);
  /// Makes only these files and their paths durable, however they were opened.
  Result<void> sync(const PathSet& paths);

  Result<std::unique_ptr<File>> open(std::string_view path, OpenOptions options) override;
  Result<void> rename(std::string_view from, std::string_view to) override;
  Result<void> remove_file(std::string_view path) override;
  Result<void> make_directory(std::string_view path) override;
  Result<void> remove_directory(std::string_view path) override;

 private:
  Result<void> sync_with(const PathSet& paths, PathSet directories);
  /// The caller holds the mutex.
  void note_name_change(std::string_view path);

  std::mutex mutex_;  // never held during a system call
  PathSet changed_files_;
  PathSet changed_directories_;
  PathSet durable_directories_;
};

}  // namespace braid::storage

#include "storage/env/file_syncs.h"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "storage/env/io_admission.h"
#include "storage/env/io_scheduler.h"
#include "storage/env/write_back_error.h"

namespace braid::storage {
namespace {

/// The data of a paced thread is already on its way to the disk, so most of its fsyncs only flush the disk's cache.
/// With a permit for each, a job would spend most of its share of a busy disk on waiting for them.
constexpr std::size_t kFsyncsPerPermit = 8;

Result<void> sync_each_path(const FileSystem& files, const PathSet& paths, const auto& sync) {
  std::optional<IoPermit> permit;
  std::size_t count = 0;
  for (const std::string& path : paths) {
    if (count++ % kFsyncsPerPermit == 0) permit.emplace(files.scheduler(), kIoOperationBytes);
    const Result<void> synced = sync(path);
    if (synced.has_error() && !is_missing(synced.error())) return write_back_error(synced.error());
  }
  return protocol::ok();
}

/// Collects the files of a directory and its subdirectories.
Result<void> collect_sync_paths(FileSystem& files, const std::string& directory, PathSet& paths, PathSet& directories) {
  const auto entries = files.list(directory);
  if (entries.has_error()) return is_missing(entries.error()) ? protocol::ok() : entries.error();
  directories.insert(directory);
  const std::string prefix = directory.empty() ? directory : directory + "/";
  for (const DirectoryEntry& entry : *entries) {
    if (entry.kind == FileKind::kFile) paths.insert(prefix + entry.name);
    if (entry.kind == FileKind::kDirectory) TRY_DO(collect_sync_paths(files, prefix + entry.name, paths, directories));
  }
  return protocol::ok();
}

}  // namespace

Result<void> sync_files(FileSystem& files, const PathSet& paths) {
  // The fsync of a file whose data is still in memory commits the journal again. A paced thread has left no such file.
  if (!IoPermit::is_needed(files.scheduler())) {
    for (const std::string& path : paths) {
      const auto file = files.open(path, {.mode = OpenMode::kWrite});
      if (file.has_error() && !is_missing(file.error())) return file.error();
      if (file.has_value()) (*file)->start_write_back();
    }
  }
  return sync_each_path(files, paths, [&](const std::string& path) -> Result<void> {
    TRY(const std::unique_ptr<File> file, files.open(path, {.mode = OpenMode::kWrite}));
    return file->sync();
  });
}

Result<void> sync_directories(FileSystem& files, const PathSet& directories) {
  return sync_each_path(files, directories,
                        [&](const std::string& directory) { return files.sync_directory(directory); });
}

Result<void> sync_tree(FileSystem& files, const std::string& directory) {
  PathSet paths;
  PathSet directories;
  TRY_DO(collect_sync_paths(files, directory, paths, directories));
  TRY_DO(sync_files(files, paths));
  return sync_directories(files, directories);
}

Result<void> write_back_file(File& file) { return file.write_back({0, INT64_MAX}); }

Result<void> write_back_file(FileSystem& files, std::string_view path) {
  const auto file = files.open(path, {.mode = OpenMode::kWrite});
  if (file.has_error()) return is_missing(file.error()) ? protocol::ok() : file.error();
  return write_back_file(**file);
}

}  // namespace braid::storage

#include "storage/env/sync_tracker.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

namespace braid::storage {
namespace {

std::string tracked_parent(std::string_view path) {
  const std::size_t slash = path.rfind('/');
  return std::string(path.substr(0, slash == std::string_view::npos ? 0 : slash));
}

}  // namespace

Result<void> SyncTracker::sync_changes() {
  std::unique_lock lock(mutex_);
  const PathSet paths = changed_files_;
  PathSet directories = changed_directories_;
  lock.unlock();
  return sync_with(paths, std::move(directories));
}

void SyncTracker::add(std::string_view path) {
  const std::lock_guard lock(mutex_);
  changed_files_.emplace(path);
}

void SyncTracker::distrust(std::string_view directory) {
  const std::lock_guard lock(mutex_);
  for (std::string path(directory); !path.empty(); path = tracked_parent(path)) durable_directories_.erase(path);
}

void SyncTracker::forget(std::string_view path) {
  const std::lock_guard lock(mutex_);
  changed_files_.erase(std::string(path));
}

Result<void> SyncTracker::sync(const PathSet& paths) { return sync_with(paths, {}); }

Result<void> SyncTracker::sync_with(const PathSet& paths, PathSet directories) {
  std::unique_lock lock(mutex_);
  for (const std::string& path : paths) {
    changed_files_.erase(path);
    for (std::string above = path; !above.empty();) {
      above = tracked_parent(above);
      if (!durable_directories_.contains(above)) directories.insert(above);
    }
  }
  // The directories are marked before their fsyncs, so that a change in the meantime removes the mark.
  for (const std::string& directory : directories) {
    changed_directories_.erase(directory);
    durable_directories_.insert(directory);
  }
  lock.unlock();
  Result<void> synced = sync_files(*this, paths);
  if (synced.has_value()) synced = sync_directories(*this, directories);
  if (synced.has_value()) return synced;
  lock.lock();
  changed_files_.insert(paths.begin(), paths.end());
  for (const std::string& directory : directories) durable_directories_.erase(directory);
  changed_directories_.merge(directories);
  return synced;
}

void SyncTracker::note_name_change(std::string_view path) {
  std::string directory = tracked_parent(path);
  durable_directories_.erase(directory);
  changed_directories_.insert(std::move(directory));
}

Result<std::unique_ptr<File>> SyncTracker::open(std::string_view path, OpenOptions options) {
  TRY(std::unique_ptr<File> file, PassingFileSystem::open(path, options));
  if (options.mode == OpenMode::kRead || options.mode == OpenMode::kWrite) return file;
  // The call does not say whether it has created the file, so every empty file counts as new.
  TRY(const std::uint64_t size_bytes, file->size());
  const std::lock_guard lock(mutex_);
  changed_files_.emplace(path);
  if (size_bytes == 0) note_name_change(path);
  return file;
}

Result<void> SyncTracker::rename(std::string_view from, std::string_view to) {
  TRY_DO(PassingFileSystem::rename(from, to));
  const std::lock_guard lock(mutex_);
  if (changed_files_.erase(std::string(from)) > 0) changed_files_.emplace(to);
  note_name_change(from);
  note_name_change(to);
  return protocol::ok();
}

Result<void> SyncTracker::remove_file(std::string_view path) {
  TRY_DO(PassingFileSystem::remove_file(path));
  const std::lock_guard lock(mutex_);
  changed_files_.erase(std::string(path));
  note_name_change(path);
  return protocol::ok();
}

Result<void> SyncTracker::make_directory(std::string_view path) {
  TRY_DO(PassingFileSystem::make_directory(path));
  const std::lock_guard lock(mutex_);
  note_name_change(path);
  return protocol::ok();
}

Result<void> SyncTracker::remove_directory(std::string_view path) {
  TRY_DO(PassingFileSystem::remove_directory(path));
  const std::lock_guard lock(mutex_);
  changed_directories_.erase(std::string(path));
  durable_directories_.erase(std::string(path));
  note_name_change(path);
  return protocol::ok();
}

}  // namespace braid::storage

#include "storage/env/open_files.h"

#include <iterator>
#include <utility>

#include "protocol/base/check.h"

namespace braid::storage {

OpenFiles::OpenFiles(FileSystem& files, std::size_t files_max) : files_(files), files_max_(files_max) {
  protocol::check(files_max > 0, "one file can be open");
}

Result<std::shared_ptr<File>> OpenFiles::open_to_read(std::string_view path) { return open(path, OpenMode::kRead); }

Result<std::shared_ptr<File>> OpenFiles::open_to_read_ahead(std::string_view path) {
  return open(path, OpenMode::kRead, true);
}

Result<std::shared_ptr<File>> OpenFiles::open_to_write(std::string_view path, bool create) {
  return open(path, create ? OpenMode::kCreate : OpenMode::kWrite);
}

void OpenFiles::forget(std::string_view path) {
  const std::string below = std::string(path) + "/";
  Slots closing;  // closed after the mutex is free
  const std::lock_guard guard(mutex_);
  ++forgotten_;
  for (Index& index : indexes_) {
    if (const auto same = index.find(path); same != index.end()) drop(same->second, closing);
    for (auto next = index.lower_bound(below); next != index.end() && next->first.starts_with(below);)
      drop((next++)->second, closing);
  }
}

std::size_t OpenFiles::open_count() const {
  const std::lock_guard guard(mutex_);
  return slots_.size();
}

Result<std::shared_ptr<File>> OpenFiles::open(std::string_view path, OpenMode mode, bool reads_ahead) {
  const bool writable = mode != OpenMode::kRead;
  Index& index = index_of(reads_ahead);
  std::uint64_t forgotten_before = 0;
  {
    const std::lock_guard guard(mutex_);
    if (const auto same = index.find(path); same != index.end() && (same->second->writable || !writable)) {
      slots_.splice(slots_.begin(), slots_, same->second);
      return same->second->file;
    }
    forgotten_before = forgotten_;
  }
  Result<std::unique_ptr<File>> opened = files_.open(path, {.mode = mode});

  Slots closing;  // closed after the mutex is free, like `opened`
  const std::lock_guard guard(mutex_);
  if (opened.has_error()) return opened.error();
  const bool may_be_removed = forgotten_ != forgotten_before;
  const auto same = index.find(path);
  // Somebody else opened it meanwhile, and may have asked for what is read ahead.
  if (!may_be_removed && same != index.end() && (same->second->writable || !writable)) return same->second->file;
  std::shared_ptr<File> file = *std::move(opened);
  if (may_be_removed) return file;
  if (same != index.end()) drop(same->second, closing);
  if (slots_.size() >= files_max_) drop(std::prev(slots_.end()), closing);
  slots_.push_front({.path = std::string(path), .file = file, .writable = writable, .reads_ahead = reads_ahead});
  index.emplace(slots_.front().path, slots_.begin());
  return file;
}

/// Under the mutex.
void OpenFiles::drop(Slots::iterator slot, Slots& closing) {
  index_of(slot->reads_ahead).erase(slot->path);
  closing.splice(closing.end(), slots_, slot);
}

}  // namespace braid::storage

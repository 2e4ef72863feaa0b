#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>

#include "storage/env/file_system.h"

namespace braid::storage {

class CachedFile;

/// Bounds the number of open segment files by closing the least recently used one. Every operation takes constant time,
/// so the cache can hold a descriptor for each of many thousand partitions. Thread-safe.
class FileCache {
 public:
  /// The file system must outlive the cache, and the cache its files.
  FileCache(FileSystem& files, std::size_t open_max, OpenMode mode = OpenMode::kWrite)
      : files_(files), open_max_(open_max), mode_(mode) {}

  FileSystem& file_system() const { return files_; }
  std::size_t open_count() const;
  /// Evicts every file.
  void close_all();

 private:
  friend class CachedFile;
  struct Slot {
    CachedFile* owner = nullptr;
    std::shared_ptr<File> file;
  };

  FileSystem& files_;
  const std::size_t open_max_;
  const OpenMode mode_;
  mutable std::mutex mutex_;  // never held during a system call
  std::list<Slot> slots_;     // most recently used first
};

/// An existing file that is opened on demand. Thread-safe.
class CachedFile {
 public:
  CachedFile(FileCache& cache, std::string file_path) : cache_(cache), path_(std::move(file_path)) {}
  ~CachedFile() { close(); }
  CachedFile(const CachedFile&) = delete;
  CachedFile& operator=(const CachedFile&) = delete;

  const std::string& path() const { return path_; }
  /// The file stays open while the result is held, even if the cache evicts it.
  Result<std::shared_ptr<File>> open();
  /// Afterwards open() never returns a file that was opened before, so the path may get another file.
  void close();

 private:
  friend class FileCache;

  FileCache& cache_;
  const std::string path_;
  std::optional<std::list<FileCache::Slot>::iterator> slot_;  // guarded by the cache's mutex, as are the next two
  std::weak_ptr<File> last_;  // a mapping may keep it open after its eviction, and is found by it
  std::uint64_t closes_ = 0;
};

}  // namespace braid::storage

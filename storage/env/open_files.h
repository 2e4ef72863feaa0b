#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include "storage/env/file_system.h"

namespace braid::storage {

/// Keeps some of many files open, and closes the least recently used one for the next. Operations take logarithmic
/// time.
///
/// Any thread: a mutex guards the table, never a call to the disk (docs/internals/decisions/storage.md).
class OpenFiles {
 public:
  /// `files` outlives it. At most `files_max` > 0 are kept open; one more a thread while it uses a file that was closed
  /// under it.
  OpenFiles(FileSystem& files, std::size_t files_max);

  /// An existing file to read: errors as of FileSystem::open.
  Result<std::shared_ptr<File>> open_to_read(std::string_view path);
  /// The same for File::read_ahead, apart from those who read.
  Result<std::shared_ptr<File>> open_to_read_ahead(std::string_view path);
  /// To read and write; with `create` it is made when missing.
  Result<std::shared_ptr<File>> open_to_write(std::string_view path, bool create);

  /// The file at `path`, or everything below the directory `path`, is about to be removed: nobody gets it from here
  /// any more.
  void forget(std::string_view path);

  std::size_t open_count() const;

 private:
  struct Slot {
    std::string path;
    std::shared_ptr<File> file;
    bool writable = false;
    bool reads_ahead = false;
  };
  using Slots = std::list<Slot>;
  using Index = std::map<std::string_view, Slots::iterator>;

  Result<std::shared_ptr<File>> open(std::string_view path, OpenMode mode, bool reads_ahead = false);
  Index& index_of(bool reads_ahead) { return indexes_[reads_ahead ? 1 : 0]; }
  void drop(Slots::iterator slot, Slots& closing);

  FileSystem& files_;
  const std::size_t files_max_;

  mutable std::mutex mutex_;
  // Under the mutex.
  Slots slots_;  // most recently used first
  std::array<Index, 2> indexes_;
  std::uint64_t forgotten_ = 0;  // counts forget(): a file opened before it is not kept
};

}  // namespace braid::storage

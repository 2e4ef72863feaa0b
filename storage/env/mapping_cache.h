#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "protocol/base/clock.h"
#include "storage/env/deleted_files.h"
#include "storage/env/mapped_file.h"

namespace braid::storage {

/// The files of one disk that are mapped for reading. It holds the last reference to each, so that only the threads
/// that call find() and sweep() ever unmap or close one. Those two may wait for the disk. Thread-safe.
class MappingCache {
 public:
  /// What responses hold of deleted files.
  struct Held {
    std::uint64_t bytes = 0;
    std::vector<ByteView> abandoned = {};  // MappedFile::bytes(), only for looking them up in a MappingSet
  };

  /// The clock must outlive this object. `mappings_max` applies to the whole process. `disk` is for MappedFile::disk().
  MappingCache(const protocol::Clock& clock, std::size_t mappings_max, std::size_t disk = 0)
      : clock_(clock), mappings_max_(mappings_max), disk_(disk) {}

  /// A mapping of at least `bytes_min`. A new one gets `bytes_max`, so that the file can grow. Null if the file cannot
  /// be mapped, or if the process has no room for it even without the unused mappings of this cache.
  std::shared_ptr<MappedFile> find(const std::shared_ptr<File>& file, ReadPattern pattern, std::size_t bytes_min,
                                   std::size_t bytes_max);
  /// Unmaps the pages of idle files, drops the unused mappings that have expired or whose file was deleted, and
  /// abandons the deleted files that exceed the limits. Must be called regularly, by one thread at a time, while size()
  /// is not 0.
  Held sweep(const DeletedFileLimits& limits = {});

  std::size_t size() const;
  /// The mappings whose pages have not been unmapped since their last read.
  std::size_t active_count() const;
  protocol::Instant now() const { return clock_.now(); }

 private:
  struct Entry {
    std::shared_ptr<MappedFile> mapping;
    protocol::Instant mapped_at;
    protocol::Instant used_at;
    bool has_pages = true;
    bool is_releasing = false;                         // a sweep is unmapping its pages
    std::optional<protocol::Instant> deleted_at = {};  // when a sweep first found the file deleted
  };
  using Key = std::pair<const File*, ReadPattern>;  // the mapping keeps the File, so its address stays unique
  using Entries = std::multimap<Key, Entry>;  // the last entry of a key serves reads; earlier ones await their end

  /// Reserves room for a mapping in the registry, and drops unused ones as needed.
  bool make_room(std::size_t bytes);
  /// Removes the least recently used entry that nobody holds.
  Entries::node_type evict();
  /// Unmaps the pages of idle files. Returns the sizes of the deleted ones.
  std::map<FileId, std::uint64_t> inspect_files(protocol::Instant time);

  const protocol::Clock& clock_;
  const std::size_t mappings_max_;
  const std::size_t disk_;
  mutable std::mutex mutex_;  // never held during a system call
  Entries entries_;
};

}  // namespace braid::storage

#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <mutex>
#include <utility>

#include "protocol/base/clock.h"
#include "storage/env/mapped_file.h"

namespace braid::storage {

/// The files that are mapped for reading. It bounds their number, and holds the last reference to each, so that only
/// the threads that call find() and sweep() ever unmap or close one. Those two may wait for the disk. Thread-safe.
class MappingCache {
 public:
  /// The clock must outlive this object.
  MappingCache(const protocol::Clock& clock, std::size_t mappings_max) : clock_(clock), mappings_max_(mappings_max) {}

  /// A mapping of at least `bytes_min`. A new one gets `bytes_max`, so that the file can grow. Null if the file cannot
  /// be mapped, or if all mappings are in use and there may be no more.
  std::shared_ptr<MappedFile> find(const std::shared_ptr<File>& file, ReadPattern pattern, std::size_t bytes_min,
                                   std::size_t bytes_max);
  /// Unmaps the pages of idle files, and drops the unused mappings that have expired or whose file was deleted. Must be
  /// called regularly, by one thread at a time, while size() is not 0.
  void sweep();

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
    bool is_releasing = false;  // a sweep is unmapping its pages
  };
  using Key = std::pair<const File*, ReadPattern>;  // the mapping keeps the File, so its address stays unique
  using Entries = std::multimap<Key, Entry>;  // the last entry of a key serves reads; earlier ones await their end

  /// Removes the least recently used entry that nobody holds. The mutex is held.
  Entries::node_type evict();

  const protocol::Clock& clock_;
  const std::size_t mappings_max_;
  mutable std::mutex mutex_;  // never held during a system call
  Entries entries_;
  std::size_t being_mapped_ = 0;
};

}  // namespace braid::storage

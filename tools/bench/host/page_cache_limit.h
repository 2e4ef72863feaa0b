#pragma once

#include <sys/types.h>

#include <atomic>
#include <cstdint>
#include <map>
#include <string>
#include <thread>
#include <vector>

#include "tools/bench/host/files.h"

namespace braid::bench {

/// A shared, read-only mapping in another process.
struct FileMapping {
  std::uint64_t address = 0;
  std::uint64_t position = 0;  // in the file
  std::uint64_t bytes = 0;
};
using FileMappings = std::multimap<std::uint64_t, FileMapping>;  // by inode

/// Evicts the pages that a process has mapped read-only from the files below a directory. That needs CAP_SYS_NICE.
Outcome<> page_out_mappings(pid_t process, const std::string& directory);

/// Bounds the page cache that a child process fills by reading the files of a directory, without a cgroup. Whenever the
/// process has read a third of the limit from the disk, a thread evicts the pages that were already cached the time
/// before. So the oldest pages go first, and recent read-ahead stays.
///
/// Pages that the process has mapped can be evicted only with CAP_SYS_NICE. stop() tells how well the limit held.
class PageCacheLimit {
 public:
  /// Covers the files that exist now.
  PageCacheLimit(pid_t process, const std::string& directory, std::uint64_t limit_bytes);
  ~PageCacheLimit() { stop(); }
  PageCacheLimit(const PageCacheLimit&) = delete;
  PageCacheLimit& operator=(const PageCacheLimit&) = delete;

  /// Ends the evictions, and returns the most bytes that were seen in the cache.
  std::uint64_t stop();
  /// One step of the thread. Others may call it only after stop().
  void evict_old_pages();

 private:
  struct CachedFile {
    std::string path;
    std::uint64_t size_bytes = 0;
    std::vector<unsigned char> old_pages = {};  // 1 for those that the next step evicts
  };

  void run();
  std::uint64_t disk_read_bytes() const;
  /// Returns the bytes that were cached before.
  std::uint64_t evict_old_pages_of(CachedFile& file, const FileMappings& mappings) const;

  const std::string process_directory_;
  const Descriptor process_;
  const std::uint64_t step_bytes_;
  std::atomic<bool> stopping_{false};
  // The thread's, until it has been joined.
  std::vector<CachedFile> files_;
  std::uint64_t evicted_at_bytes_ = 0;
  std::uint64_t cached_bytes_max_ = 0;
  std::thread thread_;
};

}  // namespace braid::bench

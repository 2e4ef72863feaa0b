#pragma once

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <mutex>
#include <thread>
#include <vector>

#include "storage/env/descriptor.h"
#include "storage/env/file_system.h"
#include "storage/env/io_class.h"

namespace braid::storage {

/// /dev/null, for writing. Its number is negative if there is no such device.
Descriptor open_null_device();

/// Reads parts of files into the page cache on a thread of its own, as one stream: in the order in which they were
/// asked for, as far ahead as the kernel does on this disk, and without copying a byte. Any thread; nobody waits for
/// the disk but who closes a file. Parts of at most kPrefetchBytesMax are scattered: many of them are in flight at
/// once, and the kernel reads nothing beyond them.
class PosixPageFetcher {
 public:
  PosixPageFetcher() = default;
  ~PosixPageFetcher();
  PosixPageFetcher(const PosixPageFetcher&) = delete;
  PosixPageFetcher& operator=(const PosixPageFetcher&) = delete;

  /// The descriptor stays open until forget(). With kFetchPartsMax waiting the oldest is given up: whoever wanted it is
  /// most likely past it. What is left of a part is dropped once the scheduler, which may be null and must otherwise
  /// live as long, paces. With `paced`, the descriptor's file, the part is instead read under permits.
  void fetch(int descriptor, const IoScheduler* scheduler, std::uint64_t at, std::uint64_t bytes,
             const File* paced = nullptr);
  /// Afterwards nothing is read from it any more: waits for a piece of kFetchPieceBytes at most.
  void forget(int descriptor);

 private:
  struct Part {
    int descriptor = -1;
    const IoScheduler* scheduler = nullptr;
    std::uint64_t begin = 0;
    std::uint64_t end = 0;
    const File* paced = nullptr;
    bool is_scattered = false;
  };
  /// Under the mutex. Removes what is read next from the queue: one piece, or several scattered parts of one file.
  std::vector<FileRange> take_ranges();
  /// Under the mutex. False: the machine gives no thread.
  bool has_thread();
  void run();

  std::mutex mutex_;
  std::condition_variable changed_;
  // Under the mutex.
  std::deque<Part> parts_;
  int reading_ = -1;
  bool stopping_ = false;
  std::thread thread_;  // since the first part
};

}  // namespace braid::storage

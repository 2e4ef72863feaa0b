#pragma once

#include <sys/uio.h>

#include <atomic>
#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <initializer_list>
#include <memory>
#include <span>

#include "protocol/base/bytes.h"
#include "protocol/base/result.h"
#include "storage/env/descriptor.h"
#include "storage/env/file_system.h"
#include "storage/env/posix_page_fetcher.h"
#include "storage/limits.h"

namespace braid::storage {

/// A file of the machine; see File for the contract.
class PosixFile final : public File {
 public:
  PosixFile(Descriptor descriptor, bool direct, std::shared_ptr<PosixPageFetcher> fetcher);
  ~PosixFile() override;

  Result<void> sync() override;
  Result<void> write_back(FileRange range) override;
  void start_write_back() override;
  Result<void> truncate(std::uint64_t size_bytes) override;
  Result<void> allocate(std::uint64_t at, std::uint64_t bytes) override;
  Result<void> punch_hole(FileRange range) override;
  Result<std::uint64_t> size() override;
  Result<std::uint64_t> allocated_bytes() override;
  std::uint64_t skip_hole(std::uint64_t at) override;
  void prefetch(std::span<const FileRange> ranges) override;
  void read_ahead(std::uint64_t at, std::uint64_t bytes) override;
  int descriptor() const override { return descriptor_.number(); }

 private:
  Result<std::size_t> read_some(std::uint64_t at, MutableBytes into) override;
  Result<std::size_t> write_some(std::uint64_t at, std::span<const ByteView> pieces) override;

  const Descriptor descriptor_;
  const std::shared_ptr<PosixPageFetcher> fetcher_;
  std::atomic<bool> is_fetched_{false};
};

/// What the kernel has requested from block devices for the calling thread, including read-ahead.
std::uint64_t thread_disk_read_bytes();

/// Whether the page cache already held all of these sample positions. False where the file system cannot tell, or if a
/// sample makes the kernel read ahead. With `read_flags` 0, a test sees what happens when the disk responds at once.
bool are_cached(int descriptor, std::initializer_list<std::uint64_t> positions, int read_flags = RWF_NOWAIT);

/// Calls `call` until it is not interrupted, at most kInterruptionsMax times; -1 and errno as the system call leaves
/// them.
template <class Call>
int uninterrupted(Call call) {
  int result = call();
  for (std::size_t tries = 1; result < 0 && errno == EINTR && tries < kInterruptionsMax; ++tries) result = call();
  return result;
}

/// Turns the return value of a system call, and errno, into a Result.
inline Result<void> outcome(int result) {
  if (result < 0) return file_error(errno);
  return protocol::ok();
}

}  // namespace braid::storage

#include "storage/env/posix_file.h"

#include <fcntl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <initializer_list>
#include <utility>

#include "protocol/base/check.h"
#include "storage/env/mapping_limits.h"
#include "storage/env/posix_paced_reads.h"
#include "storage/env/read_progress.h"
#include "storage/env/unsupported_call.h"
#include "storage/env/write_back_error.h"
#include "storage/limits.h"

namespace braid::storage {
namespace {

/// A larger read takes several system calls, so that a slow disk shows progress.
constexpr std::size_t kPreadBytesMax = std::size_t{8} << 20;

Result<std::size_t> count(ssize_t result) {
  if (result < 0) return file_error(errno);
  return static_cast<std::size_t>(result);
}

/// Callers fall back on EOPNOTSUPP, so that stands for every way of saying that fallocate is missing.
Result<void> change_allocation(int descriptor, int mode, FileRange range) {
  const auto at = static_cast<off_t>(range.at);
  const auto bytes = static_cast<off_t>(range.bytes);
  if (at < 0 || bytes <= 0) return file_error(EINVAL);
  if (uninterrupted([&] { return ::fallocate(descriptor, mode, at, bytes); }) == 0) return protocol::ok();
  return file_error(is_unsupported_call(errno) ? EOPNOTSUPP : errno);
}

}  // namespace

std::uint64_t thread_disk_read_bytes() {
  constexpr std::uint64_t kUsageBlockBytes = 512;
  rusage usage{};
  return ::getrusage(RUSAGE_THREAD, &usage) == 0 ? static_cast<std::uint64_t>(usage.ru_inblock) * kUsageBlockBytes : 0;
}

// RWF_NOWAIT may start the disk read of a missing page, and succeeds if that completes before the kernel checks the
// page. So a success counts only if no block was requested. mincore would need a mapping, which slows warm reads.
bool are_cached(int descriptor, std::initializer_list<std::uint64_t> positions, int read_flags) {
  const auto is_readable = [&](std::uint64_t at) {
    std::byte sample{};
    const iovec into{&sample, 1};
    return ::preadv2(descriptor, &into, 1, static_cast<off_t>(at), read_flags) >= 0;
  };
  const std::uint64_t read_before = thread_disk_read_bytes();
  return std::ranges::all_of(positions, is_readable) && thread_disk_read_bytes() == read_before;
}

PosixFile::PosixFile(Descriptor descriptor, bool direct, std::shared_ptr<PosixPageFetcher> fetcher)
    : File(direct), descriptor_(std::move(descriptor)), fetcher_(std::move(fetcher)) {}

PosixFile::~PosixFile() {
  if (is_fetched_.load()) fetcher_->forget(descriptor_.number());
}

Result<std::size_t> PosixFile::read_some(std::uint64_t at, MutableBytes into) {
  if (!direct() && is_paced()) load_paced(*this, std::array{FileRange{at, std::min(into.size(), kPreadBytesMax)}});
  return count(
      ::pread(descriptor_.number(), into.data(), std::min(into.size(), kPreadBytesMax), static_cast<off_t>(at)));
}

Result<std::size_t> PosixFile::write_some(std::uint64_t at, std::span<const ByteView> pieces) {
  std::array<iovec, kGatherPiecesMax> vectors;
  protocol::check(pieces.size() <= vectors.size(), "a write gathers at most kGatherPiecesMax pieces");
  for (std::size_t i = 0; i < pieces.size(); ++i)
    vectors[i] = {const_cast<std::byte*>(pieces[i].data()), pieces[i].size()};  // iovec serves reads too
  return count(
      ::pwritev(descriptor_.number(), vectors.data(), static_cast<int>(pieces.size()), static_cast<off_t>(at)));
}

// Not tried again when interrupted: a second sync proves nothing about the bytes of the first.
Result<void> PosixFile::sync() { return outcome(::fdatasync(descriptor_.number())); }

Result<void> PosixFile::write_back(FileRange range) {
  // Waiting for every index page would leave the disk idle. A later wait covers them, because the disk works in order.
  constexpr std::uint64_t kSmallWriteBytes = 4096;
  constexpr int kUnawaitedWritesMax = 2;
  thread_local int unawaited = 0;
  unawaited = range.bytes < kSmallWriteBytes && unawaited < kUnawaitedWritesMax ? unawaited + 1 : 0;
  const unsigned flags = SYNC_FILE_RANGE_WRITE | (unawaited == 0 ? SYNC_FILE_RANGE_WAIT_AFTER : 0);
  if (::sync_file_range(descriptor_.number(), static_cast<off_t>(range.at), static_cast<off_t>(range.bytes), flags) ==
      0)
    return protocol::ok();
  // Some sandboxes lack the call. The next fsync then writes the pages.
  if (is_unsupported_call(errno) || errno == EPERM) return protocol::ok();
  return write_back_error(file_error(errno));
}

// Without a wait flag the call does not consume a write-back error. If it is refused, the fsync writes the pages.
void PosixFile::start_write_back() {
  static_cast<void>(::sync_file_range(descriptor_.number(), 0, 0, SYNC_FILE_RANGE_WRITE));
}

Result<void> PosixFile::truncate(std::uint64_t size_bytes) {
  return outcome(uninterrupted([&] { return ::ftruncate(descriptor_.number(), static_cast<off_t>(size_bytes)); }));
}

Result<void> PosixFile::allocate(std::uint64_t at, std::uint64_t bytes) {
  return change_allocation(descriptor_.number(), 0, {at, bytes});
}

Result<void> PosixFile::punch_hole(FileRange range) {
  return change_allocation(descriptor_.number(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, range);
}

Result<std::uint64_t> PosixFile::allocated_bytes() {
  struct stat status{};
  if (::fstat(descriptor_.number(), &status) < 0) return file_error(errno);
  return static_cast<std::uint64_t>(status.st_blocks) * S_BLKSIZE;
}

Result<std::uint64_t> PosixFile::size() {
  struct stat status{};
  if (::fstat(descriptor_.number(), &status) < 0) return file_error(errno);
  return static_cast<std::uint64_t>(status.st_size);
}

std::uint64_t PosixFile::skip_hole(std::uint64_t at) {
  const off_t data = ::lseek(descriptor_.number(), static_cast<off_t>(at), SEEK_DATA);
  if (data >= 0) return static_cast<std::uint64_t>(data);
  return errno == ENXIO ? UINT64_MAX : at;  // ENXIO: no data follows
}

void PosixFile::prefetch(std::span<const FileRange> ranges) {
  if (is_paced()) return load_paced(*this, ranges);
  if (ranges.empty() || are_cached(descriptor_.number(), {ranges.back().at, ranges[ranges.size() / 2].at})) return;
  hint_unpaced(*this, ranges);
}

void PosixFile::read_ahead(std::uint64_t at, std::uint64_t bytes) {
  if (bytes == 0) return;
  const bool paced = is_paced();
  // Sampling a scattered range would split its one disk read into several.
  if (!paced && bytes > kPrefetchBytesMax &&
      are_cached(descriptor_.number(), {at, at + bytes / 3, at + bytes / 2, at + bytes - 1}))
    return;
  is_fetched_.store(true);
  fetcher_->fetch(descriptor_.number(), scheduler().get(), at, bytes, paced ? this : nullptr);
}

}  // namespace braid::storage

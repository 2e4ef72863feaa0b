#include "storage/env/posix_page_fetcher.h"

#include <fcntl.h>
#include <pthread.h>
#include <sys/sendfile.h>
#include <sys/stat.h>

#include <algorithm>
#include <system_error>
#include <utility>

#include "storage/env/descriptor.h"
#include "storage/env/io_scheduler.h"
#include "storage/env/mapping_limits.h"
#include "storage/env/posix_paced_reads.h"
#include "storage/limits.h"

namespace braid::storage {
namespace {

/// A piece has at most this many scattered ranges, which a cloud volume reads in about 20 ms.
constexpr std::uint64_t kFetchPieceRangesMax = 64;

/// Sent nowhere, pages are read and not copied: a tenth of the processor's time. Refused, interrupted or at the file's
/// end, nothing changes that anybody may rely on.
void read_pages(int descriptor, std::uint64_t begin, std::uint64_t end, int nowhere) {
  auto at = static_cast<off_t>(begin);
  while (at < static_cast<off_t>(end) &&
         ::sendfile(nowhere, descriptor, &at, static_cast<std::size_t>(end) - static_cast<std::size_t>(at)) > 0)
    continue;
}

}  // namespace

// Where the machine has a file of that name instead, it would be filled with what is read.
Descriptor open_null_device() {
  Descriptor nowhere(::open("/dev/null", O_WRONLY | O_CLOEXEC));
  struct stat status{};
  const bool is_device = nowhere.number() >= 0 && ::fstat(nowhere.number(), &status) == 0 && S_ISCHR(status.st_mode);
  return is_device ? std::move(nowhere) : Descriptor();
}

PosixPageFetcher::~PosixPageFetcher() {
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_all();
  if (thread_.joinable()) thread_.join();
}

void PosixPageFetcher::fetch(int descriptor, const IoScheduler* scheduler, std::uint64_t at, std::uint64_t bytes,
                             const File* paced) {
  {
    const std::lock_guard lock(mutex_);
    if (!has_thread()) return;
    const bool is_scattered = bytes <= kPrefetchBytesMax;
    if (!parts_.empty() && parts_.back().descriptor == descriptor && parts_.back().end == at &&
        parts_.back().paced == paced && parts_.back().is_scattered == is_scattered) {
      parts_.back().end += bytes;
    } else {
      if (parts_.size() == kFetchPartsMax) parts_.pop_front();
      parts_.push_back({descriptor, scheduler, at, at + bytes, paced, is_scattered});
    }
  }
  changed_.notify_all();
}

void PosixPageFetcher::forget(int descriptor) {
  std::unique_lock lock(mutex_);
  std::erase_if(parts_, [&](const Part& part) { return part.descriptor == descriptor; });
  changed_.wait(lock, [&] { return reading_ != descriptor; });
}

bool PosixPageFetcher::has_thread() {
  if (thread_.joinable()) return true;
  try {
    thread_ = std::thread([this] { run(); });
  } catch (const std::system_error&) {
    return false;  // nothing is read ahead, which costs time alone
  }
  return true;
}

std::vector<FileRange> PosixPageFetcher::take_ranges() {
  const Part first = parts_.front();
  std::vector<FileRange> ranges;
  for (std::uint64_t left = kFetchPieceBytes; left > 0 && !parts_.empty();) {
    Part& part = parts_.front();
    const bool joins =
        ranges.empty() || (first.is_scattered && part.is_scattered && part.descriptor == first.descriptor &&
                           part.paced == first.paced && part.begin >= ranges.back().at + ranges.back().bytes);
    if (!joins) break;
    const FileRange range = ranges.emplace_back(FileRange{part.begin, std::min(part.end - part.begin, left)});
    left -= std::min(left, std::max(range.bytes, kFetchPieceBytes / kFetchPieceRangesMax));
    part.begin += range.bytes;
    if (part.begin == part.end) parts_.pop_front();
  }
  return ranges;
}

void PosixPageFetcher::run() {
  static_cast<void>(::pthread_setname_np(::pthread_self(), "braid-fetch"));  // without its name it works as well
  const Descriptor nowhere = open_null_device();
  const IoScope scope(IoClass::kForeground);
  std::unique_lock lock(mutex_);
  while (true) {
    changed_.wait(lock, [this] { return stopping_ || !parts_.empty(); });
    if (stopping_) return;
    const Part part = parts_.front();
    if (part.paced == nullptr && IoPermit::is_needed(part.scheduler)) {  // the reader now loads its own pages
      parts_.pop_front();
      continue;
    }
    const std::vector<FileRange> ranges = take_ranges();
    reading_ = part.descriptor;
    lock.unlock();
    if (part.paced != nullptr) {
      load_paced(*part.paced, ranges);
    } else if (part.is_scattered) {
      for (const FileRange& range : ranges) start_reading(part.descriptor, range);
    } else {
      read_pages(part.descriptor, ranges.front().at, ranges.front().at + ranges.front().bytes, nowhere.number());
    }
    lock.lock();
    reading_ = -1;
    changed_.notify_all();
  }
}

}  // namespace braid::storage

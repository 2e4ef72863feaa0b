#include "storage/env/posix_paced_reads.h"

#include <fcntl.h>
#include <unistd.h>
#include <algorithm>
#include <utility>

#include "storage/env/io_scheduler.h"
#include "storage/env/mapped_file.h"
#include "storage/env/mapping_limits.h"
#include "storage/env/read_progress.h"

namespace braid::storage {
namespace {

constexpr std::uint64_t kSmallestPageBytes = 4096;
constexpr auto kOperationBytesMax = static_cast<std::uint64_t>(kIoPieceBytes);
constexpr std::uint64_t kRegionBytes = std::uint64_t{1} << 20;
constexpr auto kReadGapBytesMax = static_cast<std::uint64_t>(kIoOperationBytes);

std::int64_t cost_of(const FileRange& operation) {
  return std::max(static_cast<std::int64_t>(operation.bytes), kIoOperationBytes);
}

/// The aligned pieces that the ranges touch, within [begin, end).
std::vector<FileRange> touched_pieces(std::span<const FileRange> ranges, std::uint64_t begin, std::uint64_t end,
                                      std::uint64_t piece_bytes = kOperationBytesMax) {
  std::vector<FileRange> pieces;
  for (const FileRange& range : ranges) {
    const std::uint64_t at = std::max(range.at / piece_bytes * piece_bytes, begin);
    begin = std::clamp((range.at + range.bytes + piece_bytes - 1) / piece_bytes * piece_bytes, begin, end);
    if (at < begin) pieces.push_back({at, begin - at});
  }
  return pieces;
}

/// Removes and returns the leading ranges that begin below `end`.
std::span<const FileRange> take_below(std::span<const FileRange>& ranges, std::uint64_t end) {
  const std::span<const FileRange> taken(ranges.begin(), std::ranges::lower_bound(ranges, end, {}, &FileRange::at));
  ranges = ranges.subspan(taken.size());
  return taken;
}

std::int64_t total_cost(std::span<const FileRange> operations) {
  std::int64_t bytes = 0;
  for (const FileRange& operation : operations) bytes += cost_of(operation);
  return bytes;
}

/// Returns false after an error or at the end of the file.
bool await_reading(int descriptor, const FileRange& operation) {
  ReadProgress::step();
  std::byte sample{};
  return ::pread(descriptor, &sample, 1, static_cast<off_t>(operation.at)) == 1 &&
         ::pread(descriptor, &sample, 1, static_cast<off_t>(operation.at + operation.bytes - kSmallestPageBytes)) == 1;
}

}  // namespace

std::vector<FileRange> plan_read_operations(std::span<const FileRange> ranges) {
  std::vector<FileRange> operations;
  std::uint64_t covered_end = 0;
  for (const FileRange& range : ranges) {
    const std::uint64_t end =
        (range.at + range.bytes + kSmallestPageBytes - 1) / kSmallestPageBytes * kSmallestPageBytes;
    for (std::uint64_t at = std::max(range.at / kSmallestPageBytes * kSmallestPageBytes, covered_end); at < end;
         at = covered_end) {
      const bool continues =
          !operations.empty() && at - covered_end < kReadGapBytesMax && at - operations.back().at < kOperationBytesMax;
      FileRange& operation = continues ? operations.back() : operations.emplace_back(FileRange{at, 0});
      operation.bytes = std::min(end - operation.at, kOperationBytesMax);
      covered_end = operation.at + operation.bytes;
    }
  }
  return operations;
}

// The page cache is the record of all readers' demand. It needs no clock, and forgets what could not be shared anyway.
std::vector<FileRange> widen_to_shared_regions(const File& file, std::span<const FileRange> missing,
                                               std::int64_t operation_bytes) {
  if (missing.size() < 2) return {missing.begin(), missing.end()};
  const std::vector<FileRange> regions =
      touched_pieces(missing, missing.front().at, missing.back().at + missing.back().bytes, kRegionBytes);
  const std::vector<FileRange> all_holes = find_uncached(file, regions);
  std::span<const FileRange> later_holes = all_holes;
  std::vector<FileRange> widened;
  for (const FileRange& region : regions) {
    const std::span<const FileRange> own = take_below(missing, region.at + region.bytes);
    const std::span<const FileRange> holes = take_below(later_holes, region.at + region.bytes);
    // Between two holes lies an earlier read. It counts twice, because it stands for later readers too.
    const std::int64_t reads = std::ssize(own) + 2 * std::max<std::int64_t>(std::ssize(holes) - 1, 0);
    if (std::cmp_less(reads * operation_bytes, std::max(region.bytes, kRegionBytes))) {
      widened.insert(widened.end(), own.begin(), own.end());
    } else {
      const std::uint64_t own_end = own.empty() ? 0 : own.back().at + own.back().bytes;
      widened.push_back({region.at, std::max(region.at + region.bytes, own_end) - region.at});
    }
  }
  return widened;
}

// The kernel may cut a hint short, so the rest is named again. That is free if the first hint covered it.
void start_reading(int descriptor, const FileRange& operation) {
  for (std::uint64_t done = 0; done < operation.bytes; done += kPrefetchBytesMax)
    static_cast<void>(::posix_fadvise(descriptor, static_cast<off_t>(operation.at + done),
                                      static_cast<off_t>(operation.bytes - done), POSIX_FADV_WILLNEED));
}

// If a hint is refused, the reads are only slower.
void hint_unpaced(const File& file, std::span<const FileRange> ranges) {
  // Many reads are in flight, so one costs less than under pacing.
  constexpr std::int64_t kUnpacedOperationBytes = std::int64_t{16} << 10;
  for (const FileRange& range : widen_to_shared_regions(file, ranges, kUnpacedOperationBytes)) {
    for (std::uint64_t done = 0; done < range.bytes; done += kPrefetchBytesMax) {
      ReadProgress::step();
      start_reading(file.descriptor(),
                    {range.at + done, std::min<std::uint64_t>(range.bytes - done, kPrefetchBytesMax)});
    }
  }
}

// A sweep over many partitions thins out at its ends. Single pages that were cached there would split the operations of
// the next sweep, so a read that is dense as a whole loads whole pieces throughout.
std::vector<FileRange> plan_paced_load(const File& file, std::span<const FileRange> ranges) {
  std::vector<FileRange> missing = find_uncached(file, ranges);
  if (missing.empty() || ranges.size() == 1) return plan_read_operations(missing);
  const std::uint64_t begin = ranges.front().at;
  const std::uint64_t end = ranges.back().at + ranges.back().bytes;
  const bool is_dense = total_cost(ranges) >= total_cost(touched_pieces(ranges, begin, end));
  missing = is_dense ? touched_pieces(missing, begin, end) : widen_to_shared_regions(file, missing, kIoOperationBytes);
  return plan_read_operations(find_uncached(file, missing));
}

void load_paced(const File& file, std::span<const FileRange> ranges) {
  const std::vector<FileRange> operations = plan_paced_load(file, ranges);
  std::int64_t wanted_bytes = total_cost(operations);
  for (auto next = operations.begin(); next != operations.end();) {
    const IoPermit permit(file.scheduler().get(), wanted_bytes);
    const auto first = next;
    for (std::int64_t left = permit.bytes(); next != operations.end() && cost_of(*next) <= left; ++next) {
      start_reading(file.descriptor(), *next);
      left -= cost_of(*next);
      wanted_bytes -= cost_of(*next);
    }
    for (const FileRange& operation : std::span(first, next))
      if (!await_reading(file.descriptor(), operation)) return;
  }
}

}  // namespace braid::storage

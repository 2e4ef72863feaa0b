#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "storage/env/file_system.h"

namespace braid::storage {

/// The disk operations that read these ranges, whose positions rise. An operation covers whole pages and at most
/// kIoPieceBytes, and spans a gap that is cheaper than another operation. A pure function.
std::vector<FileRange> plan_read_operations(std::span<const FileRange> ranges);

/// Extends these uncached ranges to whole regions where other readers have left so many scattered pages in the page
/// cache that more are to be expected. All readers together then pay at most about twice the cost of the best choice.
/// `operation_bytes` is what the disk transfers in the time of one small read.
std::vector<FileRange> widen_to_shared_regions(const File& file, std::span<const FileRange> missing,
                                               std::int64_t operation_bytes);

/// Starts to read exactly this range, without a permit and without waiting.
void start_reading(int descriptor, const FileRange& operation);

/// Starts to read these ranges, most of which are not in the page cache, without permits and without waiting.
void hint_unpaced(const File& file, std::span<const FileRange> ranges);

/// The operations that load what the page cache lacks of these ranges.
std::vector<FileRange> plan_paced_load(const File& file, std::span<const FileRange> ranges);

/// Reads what the page cache lacks of these ranges, under IoPermits, and waits for it. The kernel reads nothing ahead,
/// neither now nor when the pages are accessed. Errors are left to that access.
void load_paced(const File& file, std::span<const FileRange> ranges);

}  // namespace braid::storage

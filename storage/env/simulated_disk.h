#pragma once

#include <memory>

#include "protocol/base/clock.h"
#include "storage/env/disk_model.h"
#include "storage/env/file_system.h"
#include "storage/env/pause.h"

namespace braid::storage {

/// Wraps `files` so that it is no faster than `model`. All files share one queue of operations and bytes:
///
/// - An fsync takes an operation for each operation_bytes_max that the file received since its last fsync, at least
///   one, and lasts at least the model's latency, plus the journal's if the file has grown.
/// - The fsync of a file is free if the file was written back before another fsync committed the journal.
/// - Writes do not wait. A direct write enters the queue at once, and the next fsync waits for it.
/// - A read takes operations for the bytes that the kernel fetched from the real disk for it, at least one unless it
///   continues the previous read. A read from the page cache is free.
/// - The time that the real disk takes counts towards the simulated time.
///
/// The files have no descriptor, because reads through a mapping would bypass the queue. The clock must outlive them.
std::unique_ptr<FileSystem> simulate_disk(std::unique_ptr<FileSystem> files, const DiskModel& model,
                                          const protocol::Clock& clock, Pause pause);

}  // namespace braid::storage

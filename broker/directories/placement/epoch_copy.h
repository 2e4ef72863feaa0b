#pragma once

#include <span>

#include "storage/log_store.h"

namespace braid::broker {

/// Raises the end of `copy` to `end` with gap batches, and starts those of the original's `epochs` that begin up to
/// there. An epoch may begin in the gap, or have no records at all. `next` is the batch that follows. Returns the end
/// position of what was written. Fails like LogStore::reserve(), and may then be repeated.
protocol::Result<storage::LogPosition> copy_gap_and_epochs(storage::LogStore& log, storage::PartitionId copy,
                                                           std::span<const storage::EpochStart> epochs,
                                                           storage::Offset end, const storage::Batch& next,
                                                           storage::Purpose purpose);

}  // namespace braid::broker

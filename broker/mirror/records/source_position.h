#pragma once

#include <cstdint>
#include <span>
#include <vector>

#include "broker/mirror/records/source_batches.h"

namespace braid::broker {

/// How the local log of a partition is extended: by these batches, with gap batches before and after them as needed.
struct LogExtension {
  std::int64_t begin = 0;
  std::int64_t end = 0;
  std::vector<protocol::RecordBatch> batches = {};
  std::vector<SourceEpoch> epochs = {};  // of the offsets from `begin` to `end`
  bool was_compacted = false;            // some of these offsets have no record
  MirrorError error = {};                // set only if nothing can be appended
  bool begins_log = false;               // the source has no record before it
  bool aborts_transactions = false;      // it begins with skipped offsets, among which the open ones may have ended
  bool catches_up = false;               // it ends the partition's first copy; it may be empty all the same

  bool empty() const { return begin == end; }
};

/// Fits validated batches to a log that ends at `end`.
LogExtension extend_log(std::int64_t end, const SourceBatches& fetched);

/// The source's epoch of the batch before `end`, or -1.
std::int32_t source_epoch_before(std::span<const SourceEpoch> history, std::int64_t end);

/// The history with the extension's epochs in place of all from its first offset on.
std::vector<SourceEpoch> extended_history(std::span<const SourceEpoch> history, const LogExtension& extension);

}  // namespace braid::broker

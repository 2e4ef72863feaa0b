#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "broker/client/fetch_messages.h"
#include "broker/mirror/records/source_position.h"

/// What a Fetch response of the source means for one partition. No I/O; any thread.
namespace braid::broker {

/// The copy of a partition, once all earlier responses are appended.
struct CopyState {
  std::int64_t end = 0;
  bool is_empty = false;          // nothing has been appended yet
  std::int64_t source_start = 0;  // the source's log start when the copy was created
  std::int64_t skip_to = -1;      // the source's log start, while it is beyond the copy
  CopyStage stage = CopyStage::kUnknown;
  std::size_t open_transactions = 0;
  std::optional<std::int64_t> delete_retention_ms = {};  // of a compacted topic
  std::int64_t complete_at_ms = 0;

  /// The source's log start may lie inside the batch that continues the copy.
  std::int64_t fetch_offset() const { return std::max({end, source_start, skip_to}); }
  bool is_skipping() const { return skip_to > end; }
};

struct FetchDecision {
  MirrorError error = {};     // the response says nothing about the source's log
  std::int64_t skip_to = -1;  // if it is set, fetch again from there
  LogExtension extension = {};
};

/// `log_start` is what the source said when it was asked after OFFSET_OUT_OF_RANGE, or -1.
FetchDecision decide_fetch(const CopyState& copy, const client::FetchedPartition& fetched, const SourceBatches& batches,
                           std::int64_t log_start, std::int64_t now_ms);

/// Covers the offsets up to `source_end`, of which the source has no batch left.
LogExtension extend_to_source_end(const CopyState& copy, std::int64_t source_end, std::int64_t now_ms);

}  // namespace braid::broker

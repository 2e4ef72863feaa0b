#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "broker/partition/read/fetch_session.h"
#include "broker/partition/read/fetched_batches.h"
#include "protocol/messages/error_code.h"
#include "storage/offsets/aborted_transaction.h"

namespace braid::broker {

/// The last leader epoch that a client's log has in common with the leader's, and where it ends (KIP-320).
struct DivergingEpoch {
  std::int32_t epoch = -1;
  std::int64_t end_offset = -1;
};

/// What one pass of a fetch has found for one partition.
struct FetchResult {
  FetchedPartition* entry = nullptr;  // the partition's entry in the fetch session

  // The response is encoded from these.
  protocol::ErrorCode error = protocol::ErrorCode::kNone;
  std::int64_t high_watermark = -1;
  std::int64_t last_stable_offset = -1;
  std::int64_t log_start_offset = -1;
  DivergingEpoch diverging_epoch = {};
  std::int32_t preferred_read_replica = -1;
  std::vector<storage::AbortedTransaction> aborted_transactions = {};
  FetchedBatches batches = {};

  // These describe the read.
  std::optional<std::size_t> read_index = std::nullopt;  // in the pass's VisibleReader; unset if nothing is read
  bool has_more = false;                                 // readable records are not in `batches`
  bool is_stale = false;                                 // the log changed during the read, which must be repeated
  bool is_windowed = false;                              // the session's backlog has selected the read

  bool has_records() const { return batches.bytes() > 0; }
  bool has_diverged() const { return diverging_epoch.epoch >= 0; }
  /// Whether the client must act on this result, so that the response may not be delayed.
  bool is_urgent() const {
    return error != protocol::ErrorCode::kNone || has_diverged() || preferred_read_replica >= 0;
  }
  /// Whether an incremental response must list the partition.
  bool has_update() const {
    return has_records() || is_urgent() || high_watermark != entry->told_high_watermark ||
           log_start_offset != entry->told_start;
  }
  /// The offset that the client is expected to fetch next.
  storage::Offset next_offset() const { return has_records() ? batches.end : entry->position.from; }
};

}  // namespace braid::broker

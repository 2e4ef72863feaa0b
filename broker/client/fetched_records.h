#pragma once

#include <cstdint>
#include <functional>

#include "broker/client/fetch_messages.h"
#include "protocol/records/decompression.h"
#include "protocol/records/record_iterator.h"

namespace braid::client {

/// Extracts from a partition of a Fetch response what an application sees: it checks and decompresses the batches, and
/// leaves out transaction markers and the transactions that the response lists as aborted. One thread.
class FetchedRecords {
 public:
  /// Returns whether to go on. The record is valid during the call.
  using Take = std::function<bool(const protocol::Record&)>;

  /// Calls `take` for the records from `position` up to `end` (exclusive), and advances `position` past them and past
  /// all that is left out. Returns false if `take` did.
  Outcome<bool> read(const FetchedPartition& fetched, std::int64_t& position, std::int64_t end, const Take& take);
  /// During a call of `take`: whether the broker has set that record's timestamp.
  bool is_append_time() const { return is_append_time_; }

 private:
  Outcome<bool> read_batch(const protocol::RecordBatch& batch, std::int64_t& position, std::int64_t end,
                           const Take& take);

  protocol::Decompressor decompressor_;
  protocol::Bytes content_;
  bool is_append_time_ = false;
};

}  // namespace braid::client

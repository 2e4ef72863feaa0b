#include "broker/client/fetched_records.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <set>

#include "broker/client/limits.h"
#include "protocol/records/control_batch.h"
#include "protocol/records/record_batch_iterator.h"

namespace braid::client {
namespace {

Failure unreadable_batch(std::int64_t offset, const std::string& reason) {
  return {fmt::format("cannot read the record batch at offset {}: {}", offset, reason)};
}

/// Follows the aborted transactions of one response through its batches.
class AbortedTransactions {
 public:
  explicit AbortedTransactions(const FetchedPartition& fetched) : upcoming_(fetched.aborted) {}

  /// Must see every batch, in order.
  bool hides(const protocol::RecordBatch& batch) {
    for (; !upcoming_.empty() && upcoming_.begin()->first <= batch.last_offset(); upcoming_.erase(upcoming_.begin()))
      open_.insert(upcoming_.begin()->second);
    if (!batch.control()) return batch.transactional() && open_.contains(batch.producer_id());
    // Other control batches, and markers that compaction has emptied, end no transaction.
    const auto marker = protocol::read_end_txn_batch(batch);
    if (marker.has_value() && marker->type == protocol::ControlType::kAbort) open_.erase(batch.producer_id());
    return true;
  }

 private:
  std::multimap<std::int64_t, std::int64_t> upcoming_;  // producer ids by first offset
  std::set<std::int64_t> open_;
};

}  // namespace

Outcome<bool> FetchedRecords::read(const FetchedPartition& fetched, std::int64_t& position, std::int64_t end,
                                   const Take& take) {
  AbortedTransactions aborted(fetched);
  protocol::RecordBatchIterator batches(fetched.records);
  while (position < end) {
    const auto next = batches.next();
    if (next.has_error() && next.error() == make_error_code(protocol::Errc::truncated)) break;  // cut at max_bytes
    if (next.has_error()) return unreadable_batch(position, "it is corrupt or in a format older than Kafka 0.11");
    if (!*next) break;
    const protocol::RecordBatch& batch = **next;
    if (!batch.crc_matches()) return unreadable_batch(batch.base_offset(), "its CRC does not match");
    if (!aborted.hides(batch) && batch.record_count() > 0) {
      TRY(const bool goes_on, read_batch(batch, position, end, take));
      if (!goes_on) return false;
    }
    position = std::max(position, std::min(batch.next_offset(), end));
  }
  return true;
}

Outcome<bool> FetchedRecords::read_batch(const protocol::RecordBatch& batch, std::int64_t& position, std::int64_t end,
                                         const Take& take) {
  const auto body = protocol::record_body(batch, kBatchContentBytesMax, decompressor_, content_);
  if (body.has_error()) return unreadable_batch(batch.base_offset(), body.error().message());
  is_append_time_ = batch.timestamp_type() == protocol::TimestampType::kLogAppendTime;
  protocol::RecordIterator records(batch, *body);
  while (true) {
    const auto next = records.next();
    if (next.has_error()) return unreadable_batch(batch.base_offset(), next.error().message());
    if (!*next || (*next)->offset >= end) return true;
    if ((*next)->offset < position) continue;
    position = (*next)->offset + 1;
    if (!take(**next)) return false;
  }
}

}  // namespace braid::client

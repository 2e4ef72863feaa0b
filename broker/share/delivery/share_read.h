#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/system/error_code.hpp>
#include <span>
#include <utility>

#include "broker/partition/read/visible_reader.h"
#include "broker/share/delivery/in_flight_records.h"
#include "storage/log_store.h"

namespace braid::broker {

/// The outcome of a read for a share group, and the offsets in it that have a record to deliver. Markers, records
/// outside the view and aborted records have none. One thread at a time.
class ShareRead {
 public:
  ShareRead(const storage::ReadRequest& request, VisibleReader::Outcome outcome)
      : request_(request), outcome_(std::move(outcome)), offsets_{request.from.value, request.from.value} {}

  /// Whether scan() may decompress records or wait for the disk, and must therefore run on a reader thread.
  bool needs_worker() const;
  /// Fills offsets(). If mapped batches have become unreadable, the outcome becomes stale.
  void scan();
  /// Makes the outcome stale, so that nothing is delivered.
  void discard() {
    outcome_ = {.stale = true};
    offsets_ = {request_.from.value, request_.from.value};
    deliverable_.clear();
  }
  /// After scan(). Returns the batches that hold an acquired record.
  FetchedBatches take_batches(std::span<const AcquiredRange> acquired);

  const storage::ReadRequest& request() const { return request_; }
  const VisibleReader::Outcome& outcome() const { return outcome_; }
  const ReadOffsets& offsets() const { return offsets_; }
  /// Why scan() could not decode a batch.
  const boost::system::error_code& scan_error() const { return scan_error_; }

 private:
  protocol::Result<void> scan_range(protocol::ByteView range);
  protocol::Result<void> scan_sparse_batch(protocol::ByteView bytes);

  storage::ReadRequest request_;
  VisibleReader::Outcome outcome_;
  ReadOffsets offsets_;
  protocol::RecycledVector<std::pair<protocol::ByteView, storage::BatchOffsets>> deliverable_;
  boost::system::error_code scan_error_;
};

/// Scans each read, if necessary on a reader thread of the store with the same index. Lane.
boost::asio::awaitable<void> scan_share_reads(std::span<ShareRead> reads, std::span<HostedStore* const> stores);

}  // namespace braid::broker

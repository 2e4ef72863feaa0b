#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "broker/indexing/indexer.h"
#include "broker/partition/read/visibility.h"
#include "storage/index/key_lookup.h"
#include "storage/index/record_tag.h"

namespace braid::broker {

/// Visits the batches of one partition that may hold a key or a tag, using whichever index covers each offset.
///
/// A round asks an index for candidates on a worker, plans their reads on the lane, and reads them on a worker. No
/// index covers remote records, so all of their batches are visited.
class PartitionScan {
 public:
  /// What the pointers refer to must outlive the scan. With neither, all batches are visited.
  struct Options {
    storage::IndexedId id;
    storage::OffsetSpan span;
    protocol::Instant deadline;  // the first round runs regardless
    const storage::KeyMatches* keys = nullptr;
    const storage::TagFilter* tags = nullptr;
    bool uses_queues = true;
    std::optional<std::int64_t> timestamp_min = {};  // remote batches that are older may be left out
    bool awaits_remote = false;                      // otherwise a remote read that is not cached fails at once
  };

  /// `visit` runs on a worker.
  PartitionScan(Indexer& indexer, const Options& options, storage::BatchVisitor visit)
      : indexer_(indexer), options_(options), visit_(std::move(visit)), next_(options.span.begin) {}

  /// Runs until the span ends, the visitor stops or the deadline passes. Fails like LogStore::read or
  /// RemoteReader::read. Lane.
  boost::asio::awaitable<protocol::Result<void>> run();

  /// Everything below was visited or ruled out, also after an error.
  storage::Offset next() const { return next_; }
  bool stopped() const { return stopped_; }
  bool used_index() const { return used_index_; }
  std::size_t read_bytes() const { return read_bytes_; }
  /// For list_aborted().
  RemoteAborts take_remote_aborts() { return std::move(remote_aborts_); }

 private:
  using State = std::shared_ptr<const storage::IndexedPartition>;
  /// Narrows candidates_ on a reader thread of query_store_. Empty if no index needs to be read.
  using Query = std::function<void()>;

  protocol::Result<const Partition*> partition() const;
  boost::asio::awaitable<protocol::Result<void>> scan_local_round();
  boost::asio::awaitable<protocol::Result<void>> scan_remote_round(Partition& scanned);
  protocol::Result<Query> plan_query();
  Query query_queues(const State& state);
  Query query_hashes(const State& state);
  void report_corruption(const Partition& scanned);
  protocol::Result<void> plan_reads();
  protocol::Result<void> visit_round(const std::function<protocol::Result<storage::ReadBatches>(std::size_t)>& read);

  Indexer& indexer_;
  const Options options_;
  const storage::BatchVisitor visit_;
  storage::Offset next_;
  bool stopped_ = false;
  bool used_index_ = false;
  std::size_t read_bytes_ = 0;
  RemoteAborts remote_aborts_;

  // The current round.
  HostedStore* query_store_ = nullptr;
  storage::Candidates candidates_;
  std::vector<storage::ReadPlan> plans_;
  std::optional<storage::Offset> wrong_hashes_;
  boost::system::error_code queue_error_;
};

}  // namespace braid::broker

#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <utility>
#include <vector>

#include "broker/partition/partition_registry.h"
#include "broker/partition/read/visibility.h"
#include "storage/index/candidates.h"

namespace braid::broker {

/// Visits the batches of one partition in offset order, over both tiers.
///
/// A local round asks an index for candidates, plans their reads on the lane, and reads them on a worker. No index
/// covers remote records, so all of their batches are visited.
class PartitionScan {
 public:
  /// Rules out local offsets that the scan need not read.
  class Index {
   public:
    /// The candidates in a prefix of `span`. The partition may be closed while this is suspended. Lane.
    virtual boost::asio::awaitable<protocol::Result<storage::Candidates>> find_candidates(const Partition& partition,
                                                                                          storage::OffsetSpan span) = 0;

   protected:
    ~Index() = default;
  };

  struct Options {
    storage::TopicId topic;
    std::int32_t partition = 0;
    storage::OffsetSpan span;
    protocol::Instant deadline;                      // the first round runs regardless
    std::optional<std::int64_t> timestamp_min = {};  // remote batches that are older may be left out
    bool awaits_remote = false;                      // otherwise a remote read that is not cached fails at once
  };

  /// The registry and the index must outlive this object. `visit` runs on a worker.
  PartitionScan(PartitionRegistry& registry, Index& index, const Options& options, storage::BatchVisitor visit)
      : registry_(registry), index_(index), options_(options), visit_(std::move(visit)), next_(options.span.begin) {}

  /// Runs until the span ends, the visitor stops or the deadline passes. Fails like LogStore::read or
  /// RemoteReader::read. Lane.
  boost::asio::awaitable<protocol::Result<void>> run();

  /// Everything below was visited or ruled out, also after an error.
  storage::Offset next() const { return next_; }
  bool stopped() const { return stopped_; }
  std::size_t read_bytes() const { return read_bytes_; }
  /// For list_aborted().
  RemoteAborts take_remote_aborts() { return std::move(remote_aborts_); }

 private:
  protocol::Result<const Partition*> partition() const;
  boost::asio::awaitable<protocol::Result<void>> scan_local_round();
  boost::asio::awaitable<protocol::Result<void>> scan_remote_round(Partition& scanned);
  protocol::Result<void> plan_reads();
  protocol::Result<void> visit_round(const std::function<protocol::Result<storage::ReadBatches>(std::size_t)>& read);

  PartitionRegistry& registry_;
  Index& index_;
  const Options options_;
  const storage::BatchVisitor visit_;
  storage::Offset next_;
  bool stopped_ = false;
  std::size_t read_bytes_ = 0;
  RemoteAborts remote_aborts_;

  // The current round.
  storage::Candidates candidates_;
  std::vector<storage::ReadPlan> plans_;
};

/// Starts to load the beginning of a span that will be scanned soon, if it is remote. That takes several requests in a
/// row, and each call starts the next one. The scan reports any error. Lane.
void prefetch_for_scan(const PartitionRegistry& registry, const Partition& partition, storage::OffsetSpan span);

}  // namespace braid::broker

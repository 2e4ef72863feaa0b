#pragma once

#include <boost/asio/awaitable.hpp>
#include <functional>
#include <memory>
#include <optional>

#include "broker/indexing/indexer.h"
#include "broker/partition/read/partition_scan.h"
#include "storage/index/key_lookup.h"
#include "storage/index/record_tag.h"

namespace braid::broker {

/// Narrows one scan to the batches that may hold a key or a tag, using whichever index covers each offset. Lane only.
class ScanIndex final : public PartitionScan::Index {
 public:
  /// With neither keys nor tags, all batches are candidates.
  struct Options {
    const storage::KeyMatches* keys = nullptr;
    const storage::TagFilter* tags = nullptr;
    bool uses_queues = true;
  };

  /// The indexer, the keys and the tags must outlive this object.
  ScanIndex(Indexer& indexer, const Options& options) : indexer_(indexer), options_(options) {}

  boost::asio::awaitable<protocol::Result<storage::Candidates>> find_candidates(const Partition& partition,
                                                                                storage::OffsetSpan span) override;
  bool used_index() const { return used_index_; }

 private:
  using State = std::shared_ptr<const storage::IndexedPartition>;
  /// Narrows candidates_ on a reader thread of query_store_. Empty if no index needs to be read.
  using Query = std::function<void()>;

  Query plan_query(const Partition& scanned, storage::OffsetSpan rest);
  Query query_queues(const State& state, storage::OffsetSpan rest);
  Query query_hashes(const Partition& scanned, const State& state, storage::OffsetSpan rest);
  void report_corruption(const Partition& scanned);

  Indexer& indexer_;
  const Options options_;
  bool used_index_ = false;

  // The current query.
  HostedStore* query_store_ = nullptr;
  storage::Candidates candidates_;
  std::optional<storage::Offset> wrong_hashes_;
  boost::system::error_code queue_error_;
};

}  // namespace braid::broker

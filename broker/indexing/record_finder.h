#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "broker/indexing/record_search.h"
#include "broker/indexing/scan_index.h"
#include "broker/partition/read/partition_scan.h"
#include "broker/partition/read/visibility.h"
#include "protocol/records/record_scanner.h"

namespace braid::broker {

/// What both orders of a search share: it reads partitions with the indexes that apply, tests the conditions and
/// collects one page. Used on the lane, except where a function is for the visitor of scan().
class RecordFinder {
 public:
  /// All arguments must outlive this object. `stored` is the topic itself, or the source of a view.
  RecordFinder(Indexer& indexer, const RecordSearch& search, const TopicImage& topic, const TopicImage& stored);

  /// False if the tag conditions exclude every record.
  bool can_match() const { return !tags_ || (!tags_->header.empty() && !tags_->tags.empty()); }
  /// Consults the key index, if the search has a key. Call it before the first scan.
  boost::asio::awaitable<void> look_up_key();
  /// Null if the partition is on other brokers or offline. Valid until the caller suspends.
  const Partition* partition(std::int32_t index) const;
  protocol::Instant now() const { return indexer_.lane().clock().now(); }

  /// Visits the batches of `span` that may match, on a worker, and returns the offset that it reached. That is below
  /// the end of the span if the visitor stopped, the deadline passed or the log changed.
  boost::asio::awaitable<protocol::Result<storage::Offset>> scan(std::int32_t index, storage::OffsetSpan span,
                                                                 protocol::Instant deadline,
                                                                 storage::BatchVisitor visit);
  /// For the visitor. Calls `take` with each matching record until it returns false.
  protocol::Result<void> for_each_match(const protocol::RecordBatch& batch,
                                        const std::function<bool(const protocol::Record&)>& take);
  /// For the visitor. Adds a record to the page, and returns the result of RecordSearch::found.
  bool add(std::int32_t index, const protocol::RecordBatch& batch, const protocol::Record& record);

  SearchPage& page() { return page_; }

 private:
  /// A transactional record that the current scan added.
  struct Undecided {
    std::size_t place = 0;  // in the page
    protocol::ProducerId producer;
  };

  bool matches(const protocol::Record& record) const;
  protocol::Result<void> decide_outcomes(std::int32_t index, LogVersion version, const RemoteAborts& remote);

  Indexer& indexer_;
  const RecordSearch& search_;
  const TopicImage& stored_;
  std::optional<storage::TagFilter> tags_;
  storage::KeyMatches keys_;
  protocol::RecordScanner records_;
  std::vector<Undecided> undecided_;
  SearchPage page_;
};

}  // namespace braid::broker

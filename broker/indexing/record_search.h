#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>

#include "protocol/base/result.h"
#include "protocol/records/record_iterator.h"

namespace braid::broker {

class Indexer;

/// Results are ordered by partition, then by offset.
struct SearchCursor {
  std::int32_t partition = 0;
  std::int64_t offset = 0;
};

struct RecordSearch {
  std::string topic;  // for a view, only the view's records are found
  std::optional<std::string> key = {};
  std::optional<std::string> tag = {};
  std::int64_t since = INT64_MIN;  // record timestamps, inclusive
  std::int64_t until = INT64_MAX;
  SearchCursor from = {};
  std::int32_t partition_last = INT32_MAX;
  /// Receives each match, possibly on a worker thread; the record is valid during the call. False ends the page after
  /// this record.
  std::function<bool(std::int32_t partition, const protocol::RecordBatch&, const protocol::Record&)> found = {};
};

struct SearchPage {
  std::optional<SearchCursor> next = {};  // none: the search is complete
  bool used_index = false;
  std::size_t read_bytes = 0;
};

/// Finds one page of the records that meet all conditions. The work per call is bounded, so a page may be empty and
/// still have a `next`. Fails with unknown_partition if the topic does not exist, or like LogStore::read. Lane.
boost::asio::awaitable<protocol::Result<SearchPage>> search_records(Indexer& indexer, RecordSearch search);

}  // namespace braid::broker

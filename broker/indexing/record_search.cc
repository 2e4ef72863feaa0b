#include "broker/indexing/record_search.h"

#include <algorithm>
#include <utility>

#include "broker/indexing/limits.h"
#include "broker/indexing/record_finder.h"
#include "broker/partition/read/visibility.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

using protocol::Result;
using storage::Offset;
using storage::StorageErrc;
using storage::Visit;

class SearchRun {
 public:
  SearchRun(Indexer& indexer, const RecordSearch& search, const TopicImage& topic, const TopicImage& stored)
      : finder_(indexer, search, topic, stored),
        from_(search.from),
        last_(std::min(search.partition_last, stored.partition_count - 1)) {}

  boost::asio::awaitable<Result<SearchPage>> run() {
    if (!finder_.can_match()) co_return finder_.page();
    co_await finder_.look_up_key();
    const protocol::Instant deadline = finder_.now() + kScanTimeMax;
    for (cursor_ = from_; cursor_.partition <= last_; cursor_ = {cursor_.partition + 1, 0}) {
      if (full_ || (cursor_.partition > from_.partition && finder_.now() >= deadline)) break;
      const Result<Visit> verdict = co_await scan_partition(deadline);
      if (verdict.has_error()) co_return verdict.error();
      if (*verdict == Visit::kStop) break;
    }
    if (cursor_.partition <= last_) finder_.page().next = cursor_;
    co_return finder_.page();
  }

 private:
  /// Advances the cursor. Returns kContinue if it reached the end of its partition.
  boost::asio::awaitable<Result<Visit>> scan_partition(protocol::Instant deadline) {
    const Partition* const partition = finder_.partition(cursor_.partition);
    if (partition == nullptr) co_return Visit::kContinue;
    cursor_.offset = std::max(cursor_.offset, partition->log_start().value);
    const storage::OffsetSpan span{Offset{cursor_.offset}, visible_end(*partition, Isolation::kReadUncommitted)};
    auto scanning = finder_.scan(cursor_.partition, span, deadline,
                                 [this](const protocol::RecordBatch& batch) { return visit(batch); });
    const Result<Offset> reached = co_await std::move(scanning);
    if (reached.has_error()) co_return reached.error();
    cursor_.offset = std::max(cursor_.offset, reached->value);
    co_return cursor_.offset >= span.end.value ? Visit::kContinue : Visit::kStop;
  }

  Result<Visit> visit(const protocol::RecordBatch& batch) {
    const auto take = [&](const protocol::Record& record) {
      if (record.offset < cursor_.offset) return true;
      cursor_.offset = record.offset + 1;
      full_ = !finder_.add(cursor_.partition, batch, record);
      return !full_;
    };
    TRY_DO(finder_.for_each_match(batch, take));
    return full_ ? Visit::kStop : Visit::kContinue;
  }

  RecordFinder finder_;
  const SearchCursor from_;
  const std::int32_t last_;
  SearchCursor cursor_;
  bool full_ = false;
};

}  // namespace

boost::asio::awaitable<Result<SearchPage>> search_records(Indexer& indexer, RecordSearch search) {
  const auto image = indexer.metadata().image();
  const TopicImage* const topic = image->find(search.topic);
  if (topic == nullptr) co_return make_error_code(StorageErrc::unknown_partition);
  SearchRun search_run(indexer, search, *topic, image->stored_topic(*topic));
  const Result<SearchPage> page = co_await search_run.run();
  co_return page;
}

}  // namespace braid::broker

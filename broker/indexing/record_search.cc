#include "broker/indexing/record_search.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "broker/indexing/limits.h"
#include "broker/indexing/partition_scan.h"
#include "protocol/records/record_scanner.h"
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
      : indexer_(indexer), search_(search), stored_(stored) {
    const auto& view = topic.settings->view;
    if (!view && !search.tag) return;
    tags_ = {stored.settings->tag_header, view ? view->tags : std::vector{*search.tag}};
    if (search.tag) std::erase_if(tags_->tags, [&](const std::string& tag) { return tag != *search.tag; });
  }

  boost::asio::awaitable<Result<SearchPage>> run() {
    if (tags_ && (tags_->header.empty() || tags_->tags.empty())) co_return page_;
    if (search_.key) co_await look_up();
    const protocol::Instant deadline = indexer_.lane().clock().now() + kScanTimeMax;
    const std::int32_t last = std::min(search_.partition_last, stored_.partition_count - 1);
    for (cursor_ = search_.from; cursor_.partition <= last; cursor_ = {cursor_.partition + 1, 0}) {
      if (full_ || (cursor_.partition > search_.from.partition && indexer_.lane().clock().now() >= deadline)) break;
      const Result<Visit> verdict = co_await scan_partition(deadline);
      if (verdict.has_error()) co_return verdict.error();
      if (*verdict == Visit::kStop) break;
    }
    if (cursor_.partition <= last) page_.next = cursor_;
    co_return page_;
  }

 private:
  boost::asio::awaitable<void> look_up() {
    const auto checkpoint = indexer_.committed();
    if (checkpoint == nullptr) co_return;
    Result<storage::KeyMatches> found = storage::KeyMatches{};
    const auto work = [&] {
      found = storage::look_up_key(*indexer_.files(), *checkpoint,
                                   {stored_.id, stored_.name, *search_.key, search_.since, search_.until});
    };
    co_await indexer_.workers().finish(indexer_.lane().loop(), work);
    if (found.has_value())
      keys_ = *std::move(found);
    else if (found.error() != make_error_code(StorageErrc::too_large))
      indexer_.report_corrupt_keys(checkpoint);
    std::erase_if(keys_.indexed_ends, [&](const auto& end) {
      const Partition* const partition = indexer_.registry().find(stored_.id, end.first.value);
      return partition == nullptr || is_truncated(*partition, *checkpoint->partitions.at({stored_.id, end.first}));
    });
  }

  /// Advances the cursor. Returns kContinue if it reached the end of its partition.
  boost::asio::awaitable<Result<Visit>> scan_partition(protocol::Instant deadline) {
    const auto image = indexer_.metadata().image();
    if (!image->hosts(stored_, cursor_.partition, image->node_id)) co_return Visit::kContinue;
    const Partition* const partition = indexer_.registry().find(stored_.id, cursor_.partition);
    if (partition == nullptr) co_return make_error_code(StorageErrc::unknown_partition);
    cursor_.offset = std::max(cursor_.offset, partition->view().start.value);
    const storage::OffsetSpan span{Offset{cursor_.offset}, partition->high_watermark()};
    PartitionScan scan(
        indexer_,
        {{stored_.id, storage::QueueId{cursor_.partition}}, span, deadline, &keys_, tags_ ? &*tags_ : nullptr},
        [this](const protocol::RecordBatch& batch) { return visit(batch); });
    const Result<void> scanned = co_await scan.run();
    const bool log_changed = scanned.error() == make_error_code(StorageErrc::stale_read) ||
                             scanned.error() == make_error_code(StorageErrc::offset_out_of_range);
    if (scanned.has_error() && !log_changed) co_return scanned.error();
    page_.used_index = page_.used_index || scan.used_index();
    page_.read_bytes += scan.read_bytes();
    cursor_.offset = std::max(cursor_.offset, scan.next().value);
    co_return cursor_.offset >= span.end.value ? Visit::kContinue : Visit::kStop;
  }

  Result<Visit> visit(const protocol::RecordBatch& batch) {
    if (batch.control() || batch.max_timestamp() < search_.since) return Visit::kContinue;
    const auto take = [&](const protocol::Record& record, protocol::ByteView /*encoded*/) {
      if (record.offset < cursor_.offset || !matches(record)) return true;
      cursor_.offset = record.offset + 1;
      full_ = !search_.found(cursor_.partition, batch, record);
      return !full_;
    };
    TRY_DO(records_.for_each(batch, take));
    return full_ ? Visit::kStop : Visit::kContinue;
  }

  bool matches(const protocol::Record& record) const {
    if (record.timestamp < search_.since || record.timestamp > search_.until) return false;
    if (search_.key && (!record.key || protocol::as_text(*record.key) != *search_.key)) return false;
    return !tags_ || tags_->matches(record);
  }

  Indexer& indexer_;
  const RecordSearch& search_;
  const TopicImage& stored_;
  std::optional<storage::TagFilter> tags_;
  storage::KeyMatches keys_;
  protocol::RecordScanner records_;
  SearchCursor cursor_;
  SearchPage page_;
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

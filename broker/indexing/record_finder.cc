#include "broker/indexing/record_finder.h"

#include <algorithm>
#include <cstring>
#include <string>
#include <string_view>
#include <utility>

#include "broker/partition/hosted_store.h"
#include "broker/partition/producers/producer_entry.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

using protocol::Result;
using storage::Offset;
using storage::StorageErrc;

/// Unlike std::string_view::find, memmem takes linear time on any input.
bool has_substring(std::optional<protocol::ByteView> field, std::string_view text) {
  return field && field->size() >= text.size() &&
         ::memmem(field->data(), field->size(), text.data(), text.size()) != nullptr;
}

bool record_contains(const protocol::Record& record, std::string_view text) {
  if (has_substring(record.value, text) || has_substring(record.key, text)) return true;
  protocol::RecordHeaders headers = record.headers;
  while (const auto header = headers.next())
    if (has_substring(header->key, text) || has_substring(header->value, text)) return true;
  return false;
}

/// An abort is indexed only once its marker is below the high watermark. Until then, the transaction counts as open.
Result<TransactionOutcome> transaction_outcome(const Partition& partition, LogVersion version,
                                               const RemoteAborts& remote, protocol::ProducerId producer,
                                               Offset offset) {
  const auto aborted = list_aborted(partition, version, offset, Offset{offset.value + 1}, remote);
  if (!aborted) return make_error_code(StorageErrc::stale_read);
  if (std::ranges::count(*aborted, producer.value, &storage::AbortedTransaction::producer_id) > 0)
    return TransactionOutcome::kAborted;
  if (offset < visible_end(partition, Isolation::kReadCommitted)) return TransactionOutcome::kCommitted;

  const Offset end = visible_end(partition, Isolation::kReadUncommitted);
  const ProducerEntry* const entry = partition.producers().find(producer);
  bool marker_is_visible = partition.view().end == end;
  if (entry != nullptr && entry->transaction_first)
    marker_is_visible = offset < *entry->transaction_first && *entry->transaction_first <= end;
  else if (entry != nullptr)
    marker_is_visible = entry->last_offset < end;
  return marker_is_visible ? TransactionOutcome::kCommitted : TransactionOutcome::kOpen;
}

}  // namespace

RecordFinder::RecordFinder(Indexer& indexer, const RecordSearch& search, const TopicImage& topic,
                           const TopicImage& stored)
    : indexer_(indexer), search_(search), stored_(stored) {
  const auto& view = topic.settings->view;
  if (!view && !search.tag) return;
  tags_ = {stored.settings->tag_header, view ? view->tags : std::vector{*search.tag}};
  if (search.tag) std::erase_if(tags_->tags, [&](const std::string& tag) { return tag != *search.tag; });
}

boost::asio::awaitable<void> RecordFinder::look_up_key() {
  const auto checkpoint = indexer_.committed();
  if (!search_.key || checkpoint == nullptr) co_return;
  Result<storage::KeyMatches> found = storage::KeyMatches{};
  const auto work = [&] {
    found = storage::look_up_key(*indexer_.files(), *checkpoint,
                                 {stored_.id, stored_.name, *search_.key, search_.since, search_.until});
  };
  const boost::system::error_code refusal = co_await indexer_.registry().stores().metadata_store().disk().finish(work);
  if (refusal) co_return;  // the search scans instead
  if (found.has_value())
    keys_ = *std::move(found);
  else if (found.error() != make_error_code(StorageErrc::too_large))
    indexer_.report_corrupt_keys(checkpoint);
  std::erase_if(keys_.indexed_ends, [&](const auto& end) {
    const Partition* const indexed = indexer_.registry().find(stored_.id, end.first.value);
    return indexed == nullptr || is_truncated(*indexed, *checkpoint->partitions.at({stored_.id, end.first}));
  });
}

const Partition* RecordFinder::partition(std::int32_t index) const {
  const auto image = indexer_.metadata().image();
  return image->hosts(stored_, index, image->node_id) ? indexer_.registry().find(stored_.id, index) : nullptr;
}

boost::asio::awaitable<Result<Offset>> RecordFinder::scan(std::int32_t index, storage::OffsetSpan span,
                                                          protocol::Instant deadline, storage::BatchVisitor visit) {
  const Partition* const scanned = partition(index);
  if (scanned == nullptr) co_return make_error_code(StorageErrc::unknown_partition);
  const LogVersion version = LogVersion::of(*scanned);
  PartitionScan::Options options{stored_.id, index, span, deadline};
  if (search_.since >= 0) options.timestamp_min = search_.since;
  options.awaits_remote = true;
  ScanIndex candidates(indexer_, {&keys_, tags_ ? &*tags_ : nullptr});
  PartitionScan reader(indexer_.registry(), candidates, options, std::move(visit));
  Result<void> read = co_await reader.run();
  // Records that were relocated during a read are found by planning it again.
  const Partition* const current = partition(index);
  if (read.error() == make_error_code(StorageErrc::stale_read) && current != nullptr &&
      LogVersion::of(*current) == version)
    read = co_await reader.run();
  const bool log_changed = read.error() == make_error_code(StorageErrc::stale_read) ||
                           read.error() == make_error_code(StorageErrc::offset_out_of_range);
  if (read.has_error() && !log_changed) co_return read.error();
  page_.used_index = page_.used_index || candidates.used_index();
  page_.read_bytes += reader.read_bytes();
  const Result<void> decided = decide_outcomes(index, version, reader.take_remote_aborts());
  if (decided.has_error()) co_return decided.error();
  co_return reader.next();
}

Result<void> RecordFinder::for_each_match(const protocol::RecordBatch& batch,
                                          const std::function<bool(const protocol::Record&)>& take) {
  if (batch.control() || batch.max_timestamp() < search_.since) return protocol::ok();
  return records_.for_each(batch, [&](const protocol::Record& record, protocol::ByteView /*encoded*/) {
    return !matches(record) || take(record);
  });
}

bool RecordFinder::add(std::int32_t index, const protocol::RecordBatch& batch, const protocol::Record& record) {
  if (batch.transactional()) undecided_.push_back({page_.records.size(), protocol::ProducerId{batch.producer_id()}});
  page_.records.push_back({index, record.offset});
  return search_.found(index, batch, record);
}

bool RecordFinder::matches(const protocol::Record& record) const {
  if (record.timestamp < search_.since || record.timestamp > search_.until) return false;
  if (search_.key && (!record.key || protocol::as_text(*record.key) != *search_.key)) return false;
  if (tags_ && !tags_->matches(record)) return false;
  return search_.contains.empty() || record_contains(record, search_.contains);
}

Result<void> RecordFinder::decide_outcomes(std::int32_t index, LogVersion version, const RemoteAborts& remote) {
  const Partition* const scanned = partition(index);
  for (const Undecided& each : std::exchange(undecided_, {})) {
    if (scanned == nullptr) return make_error_code(StorageErrc::unknown_partition);
    FoundRecord& record = page_.records[each.place];
    TRY(record.outcome, transaction_outcome(*scanned, version, remote, each.producer, Offset{record.offset}));
  }
  return protocol::ok();
}

}  // namespace braid::broker

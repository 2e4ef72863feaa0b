#include "broker/indexing/scan_index.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "broker/indexing/limits.h"
#include "broker/logging/log.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/read/offset_lookup.h"
#include "broker/partition/stored_partitions.h"
#include "storage/index/limits.h"

namespace braid::broker {

using protocol::Result;
using storage::Offset;
using storage::OffsetSpan;

boost::asio::awaitable<Result<storage::Candidates>> ScanIndex::find_candidates(const Partition& partition,
                                                                               OffsetSpan span) {
  const Query query = plan_query(partition, span);
  if (!query) co_return std::move(candidates_);
  const storage::TopicId topic = partition.topic().id;
  const std::int32_t index = partition.place().index;
  const boost::system::error_code error = co_await query_store_->disk().finish(query);
  if (error) co_return error;
  // An index is not corrupt if its records were deleted during the query.
  const Partition* const current = indexer_.registry().find(topic, index);
  if (current != nullptr && span.begin >= local_log_start(*current)) report_corruption(*current);
  co_return std::move(candidates_);
}

ScanIndex::Query ScanIndex::plan_query(const Partition& scanned, OffsetSpan rest) {
  if (options_.keys != nullptr && options_.keys->indexed()) {
    candidates_ = options_.keys->candidates(storage::QueueId{scanned.place().index}, rest);
    used_index_ = true;
    return {};
  }
  candidates_ = storage::Candidates::all(rest);
  if (options_.tags == nullptr || rest.size() < kScanIndexedOffsetsMin) return {};
  const IndexCatalog::Entry* const entry = indexer_.find(scanned);
  if (entry == nullptr || entry->state->tag_header != options_.tags->header || rest.begin < entry->state->start)
    return {};
  if (options_.uses_queues && !entry->queues_corrupt) {
    if (Query query = query_queues(entry->state, rest)) return query;
  }
  return query_hashes(scanned, entry->state, rest);
}

ScanIndex::Query ScanIndex::query_queues(const State& state, OffsetSpan rest) {
  std::vector<storage::TagQueue> queues;
  for (const std::int64_t hash : options_.tags->hashes()) {
    const auto queue = std::ranges::find(state->queues, hash, &storage::TagQueue::hash);
    if (queue == state->queues.end() || queue->end <= rest.begin) return {};
    queues.push_back(*queue);
  }
  query_store_ = &indexer_.registry().stores().metadata_store();
  return [this, rest, wanted = std::move(queues)] {
    auto found = storage::find_in_tag_queues(*indexer_.files(), wanted, rest);
    queue_error_ = found.error();
    if (found.has_error()) return;
    candidates_ = *std::move(found);
    used_index_ = true;
  };
}

ScanIndex::Query ScanIndex::query_hashes(const Partition& scanned, const State& state, OffsetSpan rest) {
  storage::QueueTags* const tags = queue_tags_of(scanned);
  if (tags == nullptr || !state->checksums) return {};
  const storage::TagChecksums& checksums = *state->checksums;
  const OffsetSpan first_page = checksums.page_of(rest.begin);
  const Offset limit{first_page.end.value + (kScanPagesMax - 1) * storage::kTagPageOffsets};
  const OffsetSpan span = checksums.covered.within({rest.begin, std::min(rest.end, limit)});
  const storage::TopicId topic = scanned.topic().id;
  const storage::QueueId queue{scanned.place().index};
  if (span.empty() || span.begin != rest.begin || first_page.begin < tags->offsets(topic, queue).begin) return {};
  const OffsetSpan pages{first_page.begin, checksums.page_of(Offset{span.end.value - 1}).end};
  query_store_ = &scanned.store();
  return [this, state, span, read = tags->plan_read(topic, queue, pages)] {
    const auto stored = read();
    if (stored.has_error()) return;  // reading the records reports it, and has the ConsumeQueue rebuilt
    storage::HashScan scan = storage::scan_tag_hashes(*state->checksums, *stored, options_.tags->hashes(), span);
    candidates_ = std::move(scan.candidates);
    wrong_hashes_ = scan.mismatch;
    used_index_ = true;
  };
}

void ScanIndex::report_corruption(const Partition& scanned) {
  const auto wrong_hashes = std::exchange(wrong_hashes_, std::nullopt);
  const auto queue_error = std::exchange(queue_error_, {});
  IndexCatalog::Entry* const entry = wrong_hashes || queue_error ? indexer_.find(scanned) : nullptr;
  if (entry == nullptr) return;
  entry->mark();
  if (wrong_hashes && entry->suspects.empty()) entry->suspects.push_back(*wrong_hashes);
  if (queue_error && !std::exchange(entry->queues_corrupt, true)) {
    log(LogLevel::kWarning, "index", "cannot read a tag queue; rebuilding it",
        {{"topic", scanned.topic().name},
         {"partition", std::to_string(scanned.place().index)},
         {"error", queue_error.message()}});
  }
}

}  // namespace braid::broker

#include "broker/indexing/partition_scan.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include "broker/indexing/limits.h"
#include "broker/logging/log.h"
#include "broker/partition/hosted_store.h"
#include "broker/partition/read/planned_reads.h"
#include "broker/partition/stored_partitions.h"
#include "broker/tiering/read/remote_reader.h"
#include "storage/errors.h"
#include "storage/index/limits.h"

namespace braid::broker {

using protocol::Result;
using storage::Offset;
using storage::OffsetSpan;

// A scan that the local start overtakes fails, because the aborted transactions of its local part are gone.
boost::asio::awaitable<Result<void>> PartitionScan::run() {
  bool is_local = false;
  while (next_ < options_.span.end && !stopped_) {
    Partition* const scanned = indexer_.registry().find(options_.id.topic, options_.id.queue.value);
    is_local = is_local || scanned == nullptr || !is_remote(*scanned, next_);
    auto round = is_local ? scan_local_round() : scan_remote_round(*scanned);
    const Result<void> outcome = co_await std::move(round);
    if (outcome.has_error()) co_return outcome;
    if (indexer_.lane().clock().now() >= options_.deadline) break;
  }
  co_return protocol::ok();
}

boost::asio::awaitable<Result<void>> PartitionScan::scan_local_round() {
  const Result<Query> query = plan_query();
  if (query.has_error()) co_return query.error();
  if (*query) {
    const boost::system::error_code error = co_await query_store_->disk().finish(*query);
    if (error) co_return error;
  }
  Result<void> outcome = plan_reads();
  if (outcome.has_error()) co_return outcome;
  if (plans_.empty()) {
    next_ = candidates_.end;
    co_return outcome;
  }
  const auto read = [&] { outcome = visit_round([&](std::size_t index) { return read_planned(plans_[index]); }); };
  const boost::system::error_code error = co_await (*partition())->store().disk().finish(read);
  if (error) co_return error;
  co_return outcome;
}

boost::asio::awaitable<Result<void>> PartitionScan::scan_remote_round(Partition& scanned) {
  HostedStore& store = scanned.store();
  const Offset end = options_.span.end;
  const RemoteReadRequest request{{next_, end, kScanReadBytes, options_.timestamp_min}, end};
  const protocol::Instant now = indexer_.lane().clock().now();
  const protocol::Instant deadline = options_.awaits_remote ? now + kScanRemoteWait : now;
  RemoteBatches step = co_await indexer_.registry().remote_reader()->await_read(scanned, request, deadline);
  if (step.error) co_return step.error;
  step.next = std::min(step.next, end);
  remote_aborts_.add(step);
  candidates_ = storage::Candidates::all({next_, step.next});
  Result<void> outcome = protocol::ok();
  const auto visit = [&] {
    outcome = visit_round([&](std::size_t /*index*/) { return storage::ReadBatches{{}, std::move(step.batches)}; });
  };
  const boost::system::error_code error = co_await store.disk().finish(visit);
  if (error) co_return error;
  remote_aborts_.end = std::max(remote_aborts_.end, next_);  // the last batch may reach beyond the span
  co_return outcome;
}

Result<const Partition*> PartitionScan::partition() const {
  const Partition* const found = indexer_.registry().find(options_.id.topic, options_.id.queue.value);
  if (found == nullptr) return make_error_code(storage::StorageErrc::unknown_partition);
  if (next_ < std::max(found->view().start, found->log_start()))
    return make_error_code(storage::StorageErrc::offset_out_of_range);
  return found;
}

Result<PartitionScan::Query> PartitionScan::plan_query() {
  TRY(const Partition* const scanned, partition());
  const OffsetSpan rest{next_, options_.span.end};
  if (options_.keys != nullptr && options_.keys->indexed()) {
    candidates_ = options_.keys->candidates(options_.id.queue, rest);
    used_index_ = true;
    return Query();
  }
  candidates_ = storage::Candidates::all(rest);
  if (options_.tags == nullptr || rest.size() < kScanIndexedOffsetsMin) return Query();
  const IndexCatalog::Entry* const entry = indexer_.find(*scanned);
  if (entry == nullptr || entry->state->tag_header != options_.tags->header || next_ < entry->state->start)
    return Query();
  if (options_.uses_queues && !entry->queues_corrupt) {
    if (Query query = query_queues(entry->state)) return query;
  }
  return query_hashes(entry->state);
}

PartitionScan::Query PartitionScan::query_queues(const State& state) {
  std::vector<storage::TagQueue> queues;
  for (const std::int64_t hash : options_.tags->hashes()) {
    const auto queue = std::ranges::find(state->queues, hash, &storage::TagQueue::hash);
    if (queue == state->queues.end() || queue->end <= next_) return {};
    queues.push_back(*queue);
  }
  query_store_ = &indexer_.registry().stores().metadata_store();
  return [this, wanted = std::move(queues)] {
    auto found = storage::find_in_tag_queues(*indexer_.files(), wanted, {next_, options_.span.end});
    queue_error_ = found.error();
    if (found.has_error()) return;
    candidates_ = *std::move(found);
    used_index_ = true;
  };
}

PartitionScan::Query PartitionScan::query_hashes(const State& state) {
  storage::QueueTags* const tags = queue_tags_of(**partition());
  if (tags == nullptr || !state->checksums) return {};
  const storage::TagChecksums& checksums = *state->checksums;
  const OffsetSpan first_page = checksums.page_of(next_);
  const Offset limit{first_page.end.value + (kScanPagesMax - 1) * storage::kTagPageOffsets};
  const OffsetSpan span = checksums.covered.within({next_, std::min(options_.span.end, limit)});
  const auto [topic, queue] = options_.id;
  if (span.empty() || span.begin != next_ || first_page.begin < tags->offsets(topic, queue).begin) return {};
  const OffsetSpan pages{first_page.begin, checksums.page_of(Offset{span.end.value - 1}).end};
  query_store_ = &(*partition())->store();
  return [this, state, span, read = tags->plan_read(topic, queue, pages)] {
    const auto stored = read();
    if (stored.has_error()) return;  // reading the records reports it, and has the ConsumeQueue rebuilt
    storage::HashScan scan = storage::scan_tag_hashes(*state->checksums, *stored, options_.tags->hashes(), span);
    candidates_ = std::move(scan.candidates);
    wrong_hashes_ = scan.mismatch;
    used_index_ = true;
  };
}

void PartitionScan::report_corruption(const Partition& scanned) {
  const auto wrong_hashes = std::exchange(wrong_hashes_, std::nullopt);
  const auto queue_error = std::exchange(queue_error_, {});
  IndexCatalog::Entry* const entry = wrong_hashes || queue_error ? indexer_.find(scanned) : nullptr;
  if (entry == nullptr) return;
  if (wrong_hashes && entry->suspects.empty()) entry->suspects.push_back(*wrong_hashes);
  if (queue_error && !std::exchange(entry->queues_corrupt, true)) {
    log(LogLevel::kWarning, "index", "cannot read a tag queue; rebuilding it",
        {{"topic", scanned.topic().name},
         {"partition", std::to_string(scanned.place().index)},
         {"error", queue_error.message()}});
  }
}

Result<void> PartitionScan::plan_reads() {
  TRY(const Partition* const scanned, partition());
  report_corruption(*scanned);
  plans_.clear();
  for (const OffsetSpan& range : candidates_.ranges) {
    TRY(storage::ReadPlan plan, scanned->store().plan_read(*scanned, {range.begin, range.end, kScanReadBytes}));
    plans_.push_back(std::move(plan));
  }
  return protocol::ok();
}

Result<void> PartitionScan::visit_round(const std::function<Result<storage::ReadBatches>(std::size_t)>& read) {
  const std::size_t bytes_end = read_bytes_ + kScanRoundBytesMax;
  const auto visit = [&](const protocol::RecordBatch& batch) -> Result<storage::Visit> {
    if (read_bytes_ >= bytes_end) return storage::Visit::kStop;
    read_bytes_ += batch.bytes().size();
    TRY(const storage::Visit verdict, visit_(batch));
    stopped_ = verdict == storage::Visit::kStop;
    return verdict;
  };
  return storage::visit_candidates(candidates_, read, visit, next_);
}

}  // namespace braid::broker

#include "broker/partition/read/partition_scan.h"

#include <algorithm>

#include "broker/partition/hosted_store.h"
#include "broker/partition/limits.h"
#include "broker/partition/read/offset_lookup.h"
#include "broker/partition/read/planned_reads.h"
#include "broker/partition/read/remote_reader.h"
#include "storage/errors.h"

namespace braid::broker {

using protocol::Result;
using storage::Offset;
using storage::OffsetSpan;

// A scan that the local start overtakes fails, because the aborted transactions of its local part are gone.
boost::asio::awaitable<Result<void>> PartitionScan::run() {
  bool is_local = false;
  while (next_ < options_.span.end && !stopped_) {
    Partition* const scanned = registry_.find(options_.topic, options_.partition);
    is_local = is_local || scanned == nullptr || !is_remote(*scanned, next_);
    auto round = is_local ? scan_local_round() : scan_remote_round(*scanned);
    const Result<void> outcome = co_await std::move(round);
    if (outcome.has_error()) co_return outcome;
    if (registry_.lane().clock().now() >= options_.deadline) break;
  }
  co_return protocol::ok();
}

boost::asio::awaitable<Result<void>> PartitionScan::scan_local_round() {
  const Result<const Partition*> scanned = partition();
  if (scanned.has_error()) co_return scanned.error();
  auto finding = index_.find_candidates(**scanned, {next_, options_.span.end});
  Result<storage::Candidates> found = co_await std::move(finding);
  if (found.has_error()) co_return found.error();
  candidates_ = *std::move(found);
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
  const protocol::Instant now = registry_.lane().clock().now();
  const protocol::Instant deadline = options_.awaits_remote ? now + kScanRemoteWait : now;
  RemoteBatches step = co_await await_remote_read(registry_, scanned, request, deadline);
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
  const Partition* const found = registry_.find(options_.topic, options_.partition);
  if (found == nullptr) return make_error_code(storage::StorageErrc::unknown_partition);
  if (next_ < local_log_start(*found)) return make_error_code(storage::StorageErrc::offset_out_of_range);
  return found;
}

Result<void> PartitionScan::plan_reads() {
  TRY(const Partition* const scanned, partition());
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

void prefetch_for_scan(const PartitionRegistry& registry, const Partition& partition, OffsetSpan span) {
  if (!is_remote(partition, span.begin)) return;
  storage::ReadBudget budget{kScanReadBytes};
  registry.remote_reader()->read(partition, {{span.begin, span.end, kScanReadBytes}, span.end}, budget);
}

}  // namespace braid::broker

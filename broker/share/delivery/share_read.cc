#include "broker/share/delivery/share_read.h"

#include <algorithm>
#include <cstring>
#include <utility>
#include <vector>

#include "broker/indexing/view_read.h"
#include "broker/partition/read/partition_reads.h"
#include "broker/runtime/wake.h"
#include "protocol/records/record_scanner.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

/// Compaction or a view has removed some of its records, but not all.
bool is_sparse(protocol::ByteView bytes) {
  const protocol::RecordBatch batch(bytes);
  return batch.record_count() > 0 && batch.record_count() != batch.next_offset() - batch.base_offset();
}

bool is_aborted(const protocol::RecordBatch& batch, std::span<const storage::AbortedTransaction> aborted) {
  return batch.transactional() && std::ranges::any_of(aborted, [&](const storage::AbortedTransaction& each) {
           return each.producer_id == batch.producer_id() && each.first.value <= batch.base_offset() &&
                  batch.base_offset() <= each.marker.value;
         });
}

/// Any thread.
protocol::Result<void> find_runs(ShareRead& found, std::span<const storage::AbortedTransaction> aborted) {
  thread_local protocol::RecordScanner scanner;
  std::vector<RecordRun>& runs = found.offsets.runs;
  for (const protocol::ByteView bytes : found.read.batches) {
    const protocol::RecordBatch batch(bytes);
    found.offsets.end = std::max(found.offsets.end, batch.next_offset());
    if (batch.control() || batch.record_count() == 0 || is_aborted(batch, aborted)) continue;
    if (!is_sparse(bytes)) {
      runs.push_back({batch.base_offset(), batch.next_offset(), batch.base_offset(), batch.record_count()});
      continue;
    }
    const std::size_t earlier_runs = runs.size();
    TRY_DO(scanner.for_each(batch, [&](const protocol::Record& record, protocol::ByteView /*encoded*/) {
      if (runs.size() == earlier_runs || runs.back().end != record.offset)
        runs.push_back({record.offset, record.offset, batch.base_offset(), batch.record_count()});
      ++runs.back().end;
      return true;
    }));
  }
  return protocol::ok();
}

}  // namespace

protocol::RecycledBytes ShareRead::take_batches(std::span<const AcquiredRange> acquired) {
  std::size_t size = 0;
  for (const protocol::ByteView bytes : read.batches) {
    const protocol::RecordBatch batch(bytes);
    while (!acquired.empty() && acquired.front().last < batch.base_offset()) acquired = acquired.subspan(1);
    if (acquired.empty()) break;
    if (acquired.front().first > batch.last_offset()) continue;
    if (bytes.data() != read.memory.data() + size) std::memmove(read.memory.data() + size, bytes.data(), bytes.size());
    size += bytes.size();
  }
  read.batches.clear();
  read.memory.resize(size);
  return std::move(read.memory);
}

boost::asio::awaitable<protocol::Result<storage::ReadBatches>> ShareReader::read_view(const Partition& source,
                                                                                      const ViewSettings& view,
                                                                                      storage::ReadRequest request) {
  FetchReader::Outcome outcome;
  Wake done(registry_.lane().loop());
  storage::ReadBudget budget;
  budget.bytes_left = request.bytes_max;
  view_read(indexer_, view, source, false)(request, budget, [&](FetchReader::Outcome result) {
    outcome = std::move(result);
    done.now();
  });
  co_await done.wait();
  if (outcome.error) co_return outcome.error;
  storage::ReadBatches read;
  read.memory = std::move(outcome.records);
  for (protocol::ByteView rest(read.memory); !rest.empty(); rest = rest.subspan(read.batches.back().size())) {
    const auto length = static_cast<std::size_t>(protocol::RecordBatch(rest).batch_length());
    read.batches.push_back(rest.first(protocol::kBatchPrefixBytes + length));
  }
  co_return read;
}

boost::asio::awaitable<protocol::Result<ShareRead>> ShareReader::read(const Partition& source, const ViewSettings* view,
                                                                      storage::ReadRequest request,
                                                                      bool committed_only) {
  const protocol::Uuid topic = source.topic().id;
  const std::int32_t index = source.place().index;
  const storage::Offset compacted_end = source.view().compacted_end;
  auto pending =
      view != nullptr ? read_view(source, *view, request) : read_batches(registry_, workers_, source, request);
  protocol::Result<storage::ReadBatches> batches = co_await std::move(pending);
  if (batches.has_error()) co_return batches.error();

  ShareRead found{*std::move(batches), {request.from.value, request.from.value}};
  std::vector<storage::AbortedTransaction> aborted;
  if (committed_only && !found.read.batches.empty()) {
    // Records that were deleted or compacted during the read may have lost their entries in the list.
    const Partition* const current = registry_.find(topic, index);
    if (current == nullptr || current->view().start > request.from || current->view().compacted_end != compacted_end)
      co_return make_error_code(storage::StorageErrc::stale_read);
    const storage::Offset end{protocol::RecordBatch(found.read.batches.back()).next_offset()};
    if (current->producers().transaction_counts().aborted > 0)
      aborted = current->producers().find_aborted(std::max(request.from, compacted_end), end);
  }
  protocol::Result<void> scanned = protocol::ok();
  const auto scan = [&] { scanned = find_runs(found, aborted); };
  if (std::ranges::any_of(found.read.batches, is_sparse)) {
    co_await workers_.finish(registry_.lane().loop(), scan);
  } else {
    scan();
  }
  if (scanned.has_error()) co_return scanned.error();
  co_return found;
}

}  // namespace braid::broker

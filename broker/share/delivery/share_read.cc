#include "broker/share/delivery/share_read.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <utility>
#include <vector>

#include "broker/partition/hosted_store.h"
#include "protocol/records/record_scanner.h"
#include "storage/env/mapped_file.h"
#include "storage/errors.h"

namespace braid::broker {
namespace {

/// Compaction or a view has removed some of its records, but not all.
bool is_partly_removed(const protocol::RecordBatch& batch) {
  return batch.record_count() > 0 && batch.record_count() != batch.next_offset() - batch.base_offset();
}

bool is_aborted(const protocol::RecordBatch& batch, std::span<const storage::AbortedTransaction> aborted) {
  return batch.transactional() && std::ranges::any_of(aborted, [&](const storage::AbortedTransaction& each) {
           return each.producer_id == batch.producer_id() && each.first.value <= batch.base_offset() &&
                  batch.base_offset() <= each.marker.value;
         });
}

std::size_t stated_size(const protocol::RecordBatch& batch) {
  return protocol::kBatchPrefixBytes + static_cast<std::uint32_t>(batch.batch_length());
}

/// Fills `to` from bytes that may lie in a file mapping. Fails with stale_read if they are too few or unreadable.
protocol::Result<void> copy_from_mapping(protocol::ByteView from, protocol::MutableBytes to) {
  if (from.size() >= to.size() && storage::access_mapped([&] { std::memcpy(to.data(), from.data(), to.size()); }))
    return protocol::ok();
  return make_error_code(storage::StorageErrc::stale_read);
}

}  // namespace

bool ShareRead::needs_worker() const {
  for (protocol::ByteView rest(outcome_.batches.copied); !rest.empty();) {
    const protocol::RecordBatch batch(rest);
    if (is_partly_removed(batch)) return true;
    rest = rest.subspan(stated_size(batch));
  }
  return !outcome_.batches.mapped.empty();
}

void ShareRead::scan() {
  protocol::Result<void> scanned = scan_range(outcome_.batches.copied);
  for (const protocol::ByteView range : outcome_.batches.mapped)
    if (scanned.has_value()) scanned = scan_range(range);
  if (scanned.has_value()) {
    offsets_.end = std::max(offsets_.end, outcome_.batches.end.value);
  } else if (scanned.error() == make_error_code(storage::StorageErrc::stale_read)) {
    discard();
  } else {
    scan_error_ = scanned.error();
  }
}

protocol::Result<void> ShareRead::scan_range(protocol::ByteView range) {
  std::array<std::byte, protocol::kBatchHeaderBytes> header{};
  while (!range.empty()) {
    TRY_DO(copy_from_mapping(range, header));
    const protocol::RecordBatch batch(header);
    const std::size_t size = stated_size(batch);
    // A truncation can zero mapped bytes after the store has checked them.
    if (size < header.size() || size > range.size()) return make_error_code(storage::StorageErrc::stale_read);
    const protocol::ByteView bytes = range.first(size);
    range = range.subspan(size);
    if (batch.control() || batch.record_count() == 0 || is_aborted(batch, outcome_.aborted)) continue;
    deliverable_.push_back({bytes, {storage::Offset{batch.base_offset()}, storage::Offset{batch.next_offset()}}});
    if (is_partly_removed(batch)) {
      TRY_DO(scan_sparse_batch(bytes));
    } else {
      offsets_.runs.push_back({batch.base_offset(), batch.next_offset(), batch.base_offset(), batch.record_count()});
    }
  }
  return protocol::ok();
}

// The scanner allocates, which is not allowed while mapped bytes are accessed, so it gets a copy of those.
protocol::Result<void> ShareRead::scan_sparse_batch(protocol::ByteView bytes) {
  thread_local protocol::RecordScanner scanner;
  protocol::RecycledBytes copy;
  if (!outcome_.batches.mapped.empty()) {
    copy.resize(bytes.size());
    TRY_DO(copy_from_mapping(bytes, copy));
    bytes = copy;
  }
  const protocol::RecordBatch batch(bytes);
  std::vector<RecordRun>& runs = offsets_.runs;
  const std::size_t earlier_runs = runs.size();
  return scanner.for_each(batch, [&](const protocol::Record& record, protocol::ByteView /*encoded*/) {
    if (runs.size() == earlier_runs || runs.back().end != record.offset)
      runs.push_back({record.offset, record.offset, batch.base_offset(), batch.record_count()});
    ++runs.back().end;
    return true;
  });
}

FetchedBatches ShareRead::take_batches(std::span<const AcquiredRange> acquired) {
  storage::ReadBatches taken{
      .memory = std::move(outcome_.batches.copied), .batches = {}, .files = std::move(outcome_.batches.files)};
  for (const auto& [bytes, offsets] : deliverable_) {
    while (!acquired.empty() && acquired.front().last < offsets.base.value) acquired = acquired.subspan(1);
    if (acquired.empty()) break;
    if (acquired.front().first >= offsets.end.value) continue;
    taken.batches.push_back(bytes);
    if (!outcome_.batches.mapped.empty()) taken.offsets.push_back(offsets);
  }
  return FetchedBatches::pack(std::move(taken));
}

boost::asio::awaitable<void> scan_share_reads(std::span<ShareRead> reads, std::span<HostedStore* const> stores) {
  for (std::size_t first = 0; first < reads.size(); ++first) {
    if (std::cmp_less(std::ranges::find(stores, stores[first]) - stores.begin(), first)) continue;  // its store is done
    std::vector<ShareRead*> own;
    for (std::size_t index = first; index < reads.size(); ++index)
      if (stores[index] == stores[first]) own.push_back(&reads[index]);
    const auto scan = [&own] { std::ranges::for_each(own, &ShareRead::scan); };
    if (std::ranges::none_of(own, &ShareRead::needs_worker)) {
      scan();
      continue;
    }
    const boost::system::error_code error = co_await stores[first]->disk().finish(scan);
    if (error) std::ranges::for_each(own, &ShareRead::discard);
  }
}

}  // namespace braid::broker

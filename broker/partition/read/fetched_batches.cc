#include "broker/partition/read/fetched_batches.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <utility>

#include "protocol/base/check.h"
#include "protocol/records/record_batch.h"
#include "protocol/wire/reader.h"
#include "storage/batches/gap_batch.h"
#include "storage/env/mapped_file.h"

namespace braid::broker {
namespace {

/// Closes any gaps that the store left between the batches.
FetchedBatches concatenate(storage::ReadBatches read) {
  const storage::Offset end{protocol::RecordBatch(read.batches.back()).next_offset()};
  std::size_t size = 0;
  for (const protocol::ByteView batch : read.batches) {
    if (batch.data() != read.memory.data() + size) std::memmove(read.memory.data() + size, batch.data(), batch.size());
    size += batch.size();
  }
  read.memory.resize(size);
  return {.copied = std::move(read.memory), .end = end};
}

FetchedBatches merge_ranges(storage::ReadBatches read) {
  FetchedBatches merged{
      .mapped = std::move(read.batches), .files = std::move(read.files), .end = read.offsets.back().end};
  std::size_t count = 0;
  for (const protocol::ByteView batch : merged.mapped) {
    merged.mapped_bytes += batch.size();
    protocol::ByteView& last = merged.mapped[count == 0 ? 0 : count - 1];
    if (count > 0 && last.data() + last.size() == batch.data() && merged.files.find(last) == merged.files.find(batch)) {
      last = {last.data(), last.size() + batch.size()};
    } else {
      merged.mapped[count++] = batch;
    }
  }
  merged.mapped.resize(count);
  return merged;
}

/// The size of the first of these batches.
std::size_t batch_bytes(protocol::ByteView batches) {
  protocol::Reader length(batches.subspan(sizeof(std::int64_t)));
  return protocol::kBatchPrefixBytes + static_cast<std::size_t>(length.i32());
}

}  // namespace

bool is_only_header(protocol::ByteView batch) { return batch.size() == protocol::kBatchHeaderBytes; }

bool is_gap_batch(protocol::ByteView batch) {
  if (!is_only_header(batch)) return false;
  storage::GapBatch copy{};
  if (!storage::access_mapped([&] { std::memcpy(copy.data(), batch.data(), copy.size()); })) return false;
  const protocol::RecordBatch header(copy);
  return header.producer_id() == protocol::kNoProducerId && !header.control();
}

FetchedBatches FetchedBatches::pack(storage::ReadBatches read) {
  if (read.batches.empty()) return {};
  const std::byte* const last = read.batches.back().data();
  std::erase_if(read.batches, [last](protocol::ByteView batch) { return batch.data() != last && is_gap_batch(batch); });
  const bool is_only_headers = std::ranges::all_of(read.batches, is_only_header);
  FetchedBatches packed = read.offsets.empty() ? concatenate(std::move(read)) : merge_ranges(std::move(read));
  packed.is_only_headers = is_only_headers;
  return packed;
}

void FetchedBatches::append(const FetchedBatches& next) {
  protocol::check(!copied.empty() && !next.copied.empty(), "only copied batches are joined");
  protocol::ByteView last(copied);
  while (batch_bytes(last) < last.size()) last = last.subspan(batch_bytes(last));
  if (is_gap_batch(last)) copied.resize(copied.size() - last.size());
  copied.insert(copied.end(), next.copied.begin(), next.copied.end());
  end = next.end;
  is_only_headers = is_only_headers && next.is_only_headers;
}

}  // namespace braid::broker

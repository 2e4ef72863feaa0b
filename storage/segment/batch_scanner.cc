#include "storage/segment/batch_scanner.h"

#include <algorithm>
#include <iterator>

#include "protocol/base/crc32c.h"
#include "protocol/records/record_batch.h"
#include "storage/batches/gap_batch.h"

namespace braid::storage {

Result<ByteView> BatchScanner::bytes_at(std::int64_t position, std::size_t count) {
  if (position < 0 || position >= file_bytes_) return ByteView();
  if (position < window_position_ || static_cast<std::size_t>(position - window_position_) + count > window_.size()) {
    window_position_ = position;
    window_.resize(std::min(window_bytes_, static_cast<std::size_t>(file_bytes_ - position)));
    const auto read = file_.read(static_cast<std::uint64_t>(position), window_);
    window_.resize(read.has_value() ? *read : 0);
    if (read.has_error()) return read.error();
  }
  const ByteView rest = ByteView(window_).subspan(static_cast<std::size_t>(position - window_position_));
  return rest.first(std::min(count, rest.size()));
}

Result<std::optional<BatchSummary>> BatchScanner::header_at(std::int64_t position) {
  TRY(const ByteView header, bytes_at(position, protocol::kBatchHeaderBytes));
  std::optional<BatchSummary> batch = summarize_batch(header);
  if (batch && batch->bytes > file_bytes_ - position) batch.reset();
  return batch;
}

bool BatchScanner::is_placeholder_at(std::int64_t position) {
  const Result<ByteView> header = bytes_at(position, protocol::kBatchHeaderBytes);
  return header.has_value() && is_placeholder_batch(*header);
}

Result<std::optional<BatchSummary>> BatchScanner::valid_batch_at(std::int64_t position) {
  TRY(std::optional<BatchSummary> batch, header_at(position));
  if (!batch || is_placeholder_at(position)) return batch;
  TRY(const ByteView field, bytes_at(position + std::int64_t{protocol::batch_layout::kCrc}, sizeof(std::uint32_t)));
  const std::uint32_t expected = protocol::Reader(field).u32();
  // In pieces, so that a corrupt length cannot cause a large allocation.
  std::uint32_t crc = 0;
  const std::int64_t end = position + batch->bytes;
  for (std::int64_t at = position + std::int64_t{protocol::batch_layout::kAttributes}; at < end;) {
    TRY(const ByteView piece, bytes_at(at, std::min(window_bytes_, static_cast<std::size_t>(end - at))));
    if (piece.empty()) return std::optional<BatchSummary>();
    crc = protocol::crc32c(piece, crc);
    at += std::ssize(piece);
  }
  if (crc != expected) batch.reset();
  return batch;
}

}  // namespace braid::storage

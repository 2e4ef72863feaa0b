// Finding and reading batches in a Segment.
#include <algorithm>
#include <array>
#include <iterator>

#include "protocol/records/record_batch.h"
#include "storage/env/io_admission.h"
#include "storage/env/mapping_limits.h"
#include "storage/errors.h"
#include "storage/segment/limits.h"
#include "storage/segment/segment.h"

namespace braid::storage {
namespace {

/// How many of `budget` bytes, from `first` on, can hold batches that begin below `end`. An index look-up asks for a
/// few records in the middle of a file. The search is skipped if the range probably exceeds the budget, as in a Fetch.
std::size_t bytes_to_read(Segment& segment, const SegmentInfo& state, const LocatedBatch& first, Offset end,
                          std::size_t budget) {
  if (first.batch.end >= end) return static_cast<std::size_t>(first.batch.bytes);
  const std::size_t available = std::min(budget, static_cast<std::size_t>(state.bytes - first.position));
  if (end >= state.end) return available;
  const std::int64_t record_bytes = state.bytes / (state.end.value - state.base.value);
  if (static_cast<std::size_t>(record_bytes * (end.value - first.batch.base.value)) >= available) return available;
  const auto last = segment.locate(Offset{end.value - 1});
  if (last.has_error() || !*last) return available;  // the read returns the batches before the damage
  return std::min(available, static_cast<std::size_t>((*last)->position + (*last)->batch.bytes - first.position));
}

}  // namespace

/// The CRC does not cover the base offset, so it is checked against the neighbouring batch.
bool Segment::follows(const SegmentInfo& state, Offset previous_end, const BatchSummary& batch) {
  return batch.end <= state.end && (state.has_gaps ? batch.base >= previous_end : batch.base == previous_end);
}

// Rounding up makes a sequential reader load whole pieces, including the header at which its next read begins.
void Segment::read_ahead_if_paced(File& file, const SegmentInfo& state, std::int64_t position, std::size_t bytes) {
  if (!file.is_paced()) return;
  std::int64_t end = position + static_cast<std::int64_t>(bytes + kSegmentSeekWindowBytes);
  if (bytes >= kMappedReadBytesMin) end += kIoPieceBytes - end % kIoPieceBytes;
  file.prefetch(std::array{FileRange{static_cast<std::uint64_t>(position),
                                     static_cast<std::uint64_t>(std::min(end, state.bytes) - position)}});
}

/// A place at or before the batch that holds `from`. If the index is unusable, that is the start of the file.
Segment::Cursor Segment::seek(BatchScanner& scanner, Offset from) {
  if (const std::lock_guard lock(mutex_); last_read_.offset == from) return last_read_;
  if (from <= base_) return {base_, 0};
  const SegmentInfo state = info();
  const std::int64_t offsets = state.end.value - base_.value + 1;
  const std::int64_t guess = state.offset_entries * std::min(from.value - base_.value, offsets) / offsets;
  const auto found =
      offsets_.below(&SparseIndex::Entry::key, from.value - base_.value + 1, static_cast<std::size_t>(guess));
  if (found.has_error() || !found->last) return {base_, 0};
  const auto batch = scanner.header_at(found->last->value);
  if (batch.has_error() || !*batch || (*batch)->last().value - base_.value != found->last->key) return {base_, 0};
  return {(*batch)->base, found->last->value};
}

Offset Segment::seek_time(std::int64_t timestamp) {
  const auto found = times_.below(&SparseIndex::Entry::key, timestamp);
  if (found.has_error() || !found->last) return base_;
  const auto located = locate(Offset{protocol::add_delta(base_.value, found->last->value)});
  if (located.has_error() || !*located || (*located)->batch.timestamp_max != found->last->key) return base_;
  return (*located)->batch.end;
}

Result<std::optional<LocatedBatch>> Segment::locate(Offset from, std::optional<std::int64_t> timestamp_min) {
  std::int64_t position = 0;
  return search(from, timestamp_min, position);
}

Result<void> Segment::walk(Offset from, const std::function<bool(const BatchSummary&)>& visit) {
  const SegmentInfo state = info();
  TRY(const std::shared_ptr<File> file, open_log());
  BatchScanner scanner(*file, state.bytes, kSegmentSeekWindowBytes);
  for (Cursor at = seek(scanner, from); at.position < state.bytes;) {
    TRY(const std::optional<BatchSummary> batch, scanner.header_at(at.position));
    if (!batch || !follows(state, at.offset, *batch)) return make_error_code(StorageErrc::corrupt);
    if (batch->end > from && !visit(*batch)) break;
    at = {batch->end, at.position + batch->bytes};
  }
  return protocol::ok();
}

std::int64_t Segment::find_damage(const ReadRequest& request) {
  std::int64_t position = 0;
  const auto first = search(request.from, request.timestamp_min, position);
  return first.has_value() && *first ? (*first)->position : position;
}

Result<std::optional<LocatedBatch>> Segment::search(Offset from, std::optional<std::int64_t> timestamp_min,
                                                    std::int64_t& position) {
  const SegmentInfo state = info();
  const std::int64_t earliest = timestamp_min.value_or(INT64_MIN);
  if (from >= state.end || state.timestamp_max < earliest) return std::optional<LocatedBatch>();
  if (timestamp_min) from = std::max(from, seek_time(earliest));
  TRY(const std::shared_ptr<File> file, open_log());
  BatchScanner scanner(*file, state.bytes, kSegmentSeekWindowBytes);
  for (Cursor at = seek(scanner, from); at.position < state.bytes;) {
    position = at.position;
    TRY(const std::optional<BatchSummary> batch, scanner.header_at(at.position));
    if (!batch || !follows(state, at.offset, *batch)) return make_error_code(StorageErrc::corrupt);
    if (batch->end > from && batch->timestamp_max >= earliest) return std::optional(LocatedBatch{at.position, *batch});
    at = {batch->end, at.position + batch->bytes};
  }
  if (!timestamp_min && state.bytes > 0) return make_error_code(StorageErrc::corrupt);  // the batches end too early
  return std::optional<LocatedBatch>();
}

Result<SegmentRead> Segment::read(const ReadRequest& request, protocol::RecycledBytes& out) {
  std::unique_lock lock(mutex_);
  const std::uint64_t truncations = truncations_;
  lock.unlock();
  TRY(const std::optional<LocatedBatch> first,
      locate(request.from, out.empty() ? request.timestamp_min : std::nullopt));
  if (!first) return SegmentRead::kReachedEnd;
  const SegmentInfo state = info();
  if (first->position >= state.bytes) return make_error_code(StorageErrc::stale_read);
  const auto first_bytes = static_cast<std::size_t>(first->batch.bytes);
  const std::size_t begin = out.size();
  const std::size_t budget = request.bytes_max - std::min(request.bytes_max, begin);
  if (first->batch.base >= request.end || (begin > 0 && first_bytes > budget)) return SegmentRead::kStopped;

  TRY(const std::shared_ptr<File> file, open_log());
  out.resize(begin + std::max(first_bytes, bytes_to_read(*this, state, *first, request.end, budget)));
  read_ahead_if_paced(*file, state, first->position, out.size() - begin);
  const auto count = file->read(static_cast<std::uint64_t>(first->position), MutableBytes(out).subspan(begin));
  ByteView rest = ByteView(out).subspan(begin, count.has_value() ? *count : 0);
  Cursor at{first->batch.base, first->position};
  while (const std::optional<BatchSummary> batch = summarize_batch(rest)) {
    const auto size = static_cast<std::size_t>(batch->bytes);
    if (size > rest.size() || batch->base >= request.end || !follows(state, at.offset, *batch) ||
        !protocol::RecordBatch(rest.first(size)).crc_matches())
      break;
    at = {batch->end, at.position + batch->bytes};
    rest = rest.subspan(size);
  }
  out.resize(begin + static_cast<std::size_t>(at.position - first->position));
  if (count.has_error()) return count.error();
  if (out.size() == begin) return make_error_code(StorageErrc::corrupt);
  lock.lock();
  if (truncations == truncations_) last_read_ = at;
  return at.position == state.bytes ? SegmentRead::kReachedEnd : SegmentRead::kStopped;
}

Result<ReadBatches> read_segments(std::span<const std::shared_ptr<Segment>> segments, const ReadRequest& request,
                                  MappingCache* mappings) {
  if (mappings != nullptr) {
    if (auto mapped = map_segments(segments, request, *mappings)) return *std::move(mapped);
  }
  ReadBatches result;
  auto segment =
      std::ranges::partition_point(segments, [&](const auto& each) { return each->info().end <= request.from; });
  for (; segment != segments.end() && (*segment)->info().base < request.end; ++segment) {
    const Result<SegmentRead> read = (*segment)->read(request, result.memory);
    if (read.has_error() && result.memory.empty()) return read.error();
    if (read.has_error() || *read == SegmentRead::kStopped) break;
  }
  for (ByteView rest = result.memory; !rest.empty(); rest = rest.subspan(result.batches.back().size()))
    result.batches.push_back(rest.first(static_cast<std::size_t>(summarize_batch(rest)->bytes)));
  return result;
}

std::optional<FilePosition> find_damage_in(std::span<const std::shared_ptr<Segment>> segments,
                                           const ReadRequest& request) {
  for (const std::shared_ptr<Segment>& segment : segments) {
    const SegmentInfo info = segment->info();
    if (info.end > request.from && info.timestamp_max >= request.timestamp_min.value_or(INT64_MIN))
      return FilePosition{segment->log_path(), segment->find_damage(request)};
  }
  return std::nullopt;
}

}  // namespace braid::storage

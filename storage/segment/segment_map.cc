// Reading the batches of a Segment in place, through a mapping.
#include <algorithm>

#include "protocol/records/record_batch.h"
#include "storage/env/mapping_cache.h"
#include "storage/env/mapping_limits.h"
#include "storage/segment/limits.h"
#include "storage/segment/segment.h"

namespace braid::storage {
namespace {

/// Whether the read is expected to reach kMappedReadBytesMin, going by the segment's average record.
bool is_worth_mapping(const SegmentInfo& state, const ReadRequest& request) {
  const std::int64_t record_bytes = 1 + state.bytes / std::max<std::int64_t>(1, state.end.value - state.base.value);
  return !request.timestamp_min && request.bytes_max >= kMappedReadBytesMin &&
         request.end.value - request.from.value >= static_cast<std::int64_t>(kMappedReadBytesMin) / record_bytes;
}

/// How many leading bytes of `range` need no CRC check.
std::size_t verified_bytes(MappedFile& file, std::uint64_t key, ByteView range) {
  const auto begin = static_cast<std::int64_t>(file.position_of(range));
  const ByteView known =
      range.first(std::min(range.size(), static_cast<std::size_t>(file.verified().end_of(key, begin) - begin)));
  return known.empty() || !file.find_missing({&known, 1}).empty() ? 0 : known.size();
}

/// Called for each batch of a walk, it keeps the CPU cache filled ahead of small batches. Otherwise each header would
/// be a cache miss, because its address is known only from the header before it. It never faults.
void prefetch_ahead_of_batch(ByteView rest, std::size_t batch_bytes) {
  constexpr std::size_t kCacheLineBytes = 64;
  if (batch_bytes > kSegmentCpuPrefetchBytes) return;
  const std::size_t end = std::min(rest.size(), kSegmentCpuPrefetchBytes + batch_bytes);
  for (std::size_t at = kSegmentCpuPrefetchBytes; at < end; at += kCacheLineBytes) __builtin_prefetch(rest.data() + at);
}

}  // namespace

std::optional<SegmentRead> Segment::read_mapped(const ReadRequest& request, MappingCache& mappings, ReadBatches& out) {
  std::unique_lock lock(mutex_);
  const std::uint64_t truncations = truncations_;
  lock.unlock();
  // Otherwise the first header would cost a disk operation of its own, which doubles those of a small segment.
  bool is_preloaded = false;
  if (request.from <= base_) {
    const auto log = open_log();
    is_preloaded = log.has_value() && (*log)->is_paced();
    if (is_preloaded) read_ahead_if_paced(**log, info(), 0, kMappedReadBytesMin);
  }
  const auto located = locate(request.from);
  if (located.has_error()) return std::nullopt;
  if (!*located) return SegmentRead::kReachedEnd;
  const LocatedBatch& first = **located;
  const SegmentInfo state = info();  // before the file is opened, which a truncation may replace
  const auto first_bytes = static_cast<std::size_t>(first.batch.bytes);
  if (first.position + first.batch.bytes > state.bytes) return std::nullopt;
  if (first.batch.base >= request.end || (!out.batches.empty() && first_bytes > request.bytes_max))
    return SegmentRead::kStopped;

  const auto opened = open_log();
  if (opened.has_error()) return std::nullopt;
  const auto file_bytes = static_cast<std::size_t>(state.bytes);
  const auto begin = static_cast<std::size_t>(first.position);
  const std::size_t bytes_max = std::min(file_bytes - begin, std::max(first_bytes, request.bytes_max));
  // A fault on a page that was evicted after its paced load must not start the kernel's read-ahead.
  const ReadPattern pattern = (*opened)->is_paced() ? ReadPattern::kScattered : ReadPattern::kSequential;
  const auto file =
      mappings.find(*opened, pattern, begin + bytes_max, file_bytes + file_bytes / kSegmentBytesPerGrowthByte);
  if (file == nullptr) return std::nullopt;
  const ByteView range = file->bytes().subspan(begin, bytes_max);
  // Preloaded pages are resident, but may have just come from the disk.
  const std::size_t trusted_bytes = is_preloaded ? 0 : verified_bytes(*file, truncations, range);
  if (trusted_bytes < bytes_max) read_ahead_if_paced(**opened, state, first.position, bytes_max);

  Cursor at{first.batch.base, first.position};
  bool is_intact = true;
  for (ByteView rest = range; is_intact;) {
    std::optional<BatchSummary> batch;
    const bool is_readable = access_mapped([&] {
      batch = summarize_batch(rest);
      if (batch && (batch->bytes > std::ssize(rest) || batch->base >= request.end)) batch.reset();
      if (!batch) return;
      const ByteView bytes = rest.first(static_cast<std::size_t>(batch->bytes));
      prefetch_ahead_of_batch(rest, bytes.size());
      is_intact = follows(state, at.offset, *batch) && (range.size() - rest.size() + bytes.size() <= trusted_bytes ||
                                                        protocol::RecordBatch(bytes).crc_matches());
    });
    is_intact = is_intact && is_readable;
    if (!is_intact || !batch) break;
    out.batches.push_back(rest.first(static_cast<std::size_t>(batch->bytes)));
    out.offsets.push_back({batch->base, batch->end});
    at = {batch->end, at.position + batch->bytes};
    rest = rest.subspan(out.batches.back().size());
  }
  if (!is_intact) file->verified().clear();
  if (!is_intact || at.position == first.position) return std::nullopt;
  file->verified().add(truncations, first.position, at.position);
  file->lend(out.batches.back());
  out.files.add(file, mappings.now());

  lock.lock();
  if (truncations != truncations_) return std::nullopt;
  last_read_ = at;
  mapped_end_ = std::max(mapped_end_, at.position);
  return at.position == state.bytes ? SegmentRead::kReachedEnd : SegmentRead::kStopped;
}

std::optional<ReadBatches> map_segments(std::span<const std::shared_ptr<Segment>> segments, const ReadRequest& request,
                                        MappingCache& mappings) {
  auto segment =
      std::ranges::partition_point(segments, [&](const auto& each) { return each->info().end <= request.from; });
  if (segment == segments.end() || !is_worth_mapping((*segment)->info(), request)) return std::nullopt;
  ReadBatches result;
  ReadRequest rest = request;
  for (; segment != segments.end() && (*segment)->info().base < request.end; ++segment) {
    const std::size_t count = result.batches.size();
    const std::optional<SegmentRead> read = (*segment)->read_mapped(rest, mappings, result);
    if (!read) return std::nullopt;
    if (*read == SegmentRead::kStopped) break;
    for (const ByteView batch : std::span(result.batches).subspan(count))
      rest.bytes_max -= std::min(rest.bytes_max, batch.size());
  }
  return result;
}

}  // namespace braid::storage

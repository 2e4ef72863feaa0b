#include "storage/relocation/relocation_entry.h"

#include <algorithm>

#include "protocol/records/record_batch_builder.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"
#include "storage/errors.h"
#include "storage/offsets/epoch_history.h"

namespace braid::storage {
namespace {

constexpr std::uint8_t kRelocationEntryVersion = 1;
constexpr std::size_t kRelocationEntryFixedBytes = 1 + 16 + 4 + 6 * 8 + 3 * 4;
constexpr std::size_t kCatalogEpochBytes = 4 + 8;
constexpr std::size_t kCatalogSegmentBytes = 4 + kSegmentInfoBytes;
constexpr std::int64_t kNoHorizon = -1;

Bytes encode_entry(const RelocationEntry& entry) {
  Bytes bytes(kRelocationEntryFixedBytes + entry.epochs.size() * kCatalogEpochBytes +
              entry.segments.size() * kCatalogSegmentBytes + (entry.truncates ? 1 : 0));
  protocol::Writer out(bytes);
  out.u8(kRelocationEntryVersion);
  out.uuid(entry.key.topic);
  out.i32(entry.key.queue.value);
  out.i64(entry.start.value);
  out.i64(entry.boundary.value);
  out.i64(entry.compaction.clean_end.value);
  out.i64(entry.compaction.horizon_ms.value_or(kNoHorizon));
  out.i64(entry.age_mark.end.value);
  out.i64(entry.age_mark.time_ms);
  out.u32(entry.generation);
  out.u32(static_cast<std::uint32_t>(entry.epochs.size()));
  for (const EpochStart& epoch : entry.epochs) {
    out.i32(epoch.epoch.value);
    out.i64(epoch.start.value);
  }
  out.u32(static_cast<std::uint32_t>(entry.segments.size()));
  for (const RelocatedSegment& segment : entry.segments) {
    out.u32(segment.generation);
    write_segment_info(out, segment.info);
  }
  if (entry.truncates) out.boolean(true);
  return bytes;
}

/// Epochs and segments increase, and the segments reach from the log start to the boundary.
bool is_consistent(const RelocationEntry& entry) {
  LeaderEpoch previous{-1};
  for (const EpochStart& epoch : entry.epochs)
    if (std::exchange(previous, epoch.epoch) >= epoch.epoch) return false;
  Offset end = entry.start;
  for (const RelocatedSegment& segment : entry.segments)
    if (std::exchange(end, segment.info.end) >= segment.info.end) return false;
  return entry.start.value >= 0 && end == entry.boundary;
}

Result<RelocationEntry> decode_entry(ByteView bytes) {
  protocol::Reader in(bytes);
  if (in.u8() > kRelocationEntryVersion) return make_error_code(StorageErrc::foreign);
  RelocationEntry entry;
  entry.key = {in.uuid(), QueueId{in.i32()}};
  entry.start.value = in.i64();
  entry.boundary.value = in.i64();
  entry.compaction.clean_end.value = in.i64();
  if (const std::int64_t horizon_ms = in.i64(); horizon_ms != kNoHorizon) entry.compaction.horizon_ms = horizon_ms;
  entry.age_mark = {Offset{in.i64()}, in.i64()};
  entry.generation = in.u32();
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left)
    entry.epochs.push_back({LeaderEpoch{in.i32()}, Offset{in.i64()}});
  for (std::uint32_t left = in.u32(); left > 0 && in.ok(); --left)
    entry.segments.push_back({in.u32(), read_segment_info(in)});
  entry.truncates = in.remaining() > 0 && in.boolean();
  if (!in.ok() || in.remaining() > 0 || !is_consistent(entry)) return make_error_code(StorageErrc::corrupt);
  return entry;
}

}  // namespace

void RelocationEntry::trim(Offset new_start) {
  start = std::max(start, new_start);
  boundary = std::max(boundary, start);
  std::erase_if(segments, [&](const RelocatedSegment& segment) { return segment.info.end <= start; });
  EpochHistory history;
  for (const EpochStart& epoch : epochs) history.begin(epoch.epoch, epoch.start);
  history.trim(start);
  epochs.assign(history.starts().begin(), history.starts().end());
}

std::vector<Span> RelocationEntry::spans() const {
  std::vector<Span> all;
  all.reserve(segments.size());
  for (const RelocatedSegment& segment : segments) all.push_back(span_of(segment.info, Span::Place::kRelocated));
  return all;
}

Result<Bytes> encode_relocation_batch(const RelocationEntry& entry, protocol::WallTime now) {
  const Bytes value = encode_entry(entry);
  const protocol::NewRecord record{.timestamp = now.milliseconds, .value = ByteView(value)};
  protocol::Compressor compressor;
  return protocol::build_batch({}, {&record, 1}, compressor, INT32_MAX);
}

Result<void> replay_relocation_batch(ByteView batch, RelocationEntries& entries) {
  const protocol::RecordBatch header(batch);
  const auto record = protocol::RecordIterator(header, header.body()).next();
  if (record.has_error() || !*record || !(*record)->value) return make_error_code(StorageErrc::corrupt);
  TRY(RelocationEntry entry, decode_entry(*(*record)->value));
  const PartitionKey key = entry.key;
  entries.insert_or_assign(key, std::move(entry));
  return protocol::ok();
}

}  // namespace braid::storage

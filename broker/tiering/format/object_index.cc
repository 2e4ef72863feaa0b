#include "broker/tiering/format/object_index.h"

#include <algorithm>
#include <span>
#include <string>

#include "protocol/base/crc32c.h"
#include "protocol/records/record_batch.h"

namespace braid::broker {
namespace {

namespace object_layout {

using storage::Offset;

constexpr std::uint32_t kMagic = 0x4252'4F42;  // "BROB"
constexpr std::uint32_t kVersion = 1;
constexpr std::size_t kFixedBytes = 32;  // the range and four counts
constexpr std::size_t kBlockBytes = 24;
constexpr std::size_t kEpochBytes = 12;
constexpr std::size_t kAbortedBytes = 24;
constexpr std::size_t kOpenBytes = 19;

/// Reads a count and its entries. The count is checked against the remaining bytes before anything is allocated.
template <class Entry, class Read>
std::vector<Entry> read_entries(protocol::Reader& in, std::size_t entry_bytes, Read read) {
  const std::size_t count = in.u32();
  if (count > in.remaining() / entry_bytes) in.fail();
  std::vector<Entry> entries(in.ok() ? count : 0);
  for (Entry& entry : entries) entry = read();
  return entries;
}

ObjectIndex read_index(protocol::Reader& in) {
  ObjectIndex index{Offset{in.i64()}, Offset{in.i64()}};
  std::uint64_t position = 0;
  index.blocks = read_entries<ObjectBlock>(in, kBlockBytes, [&] {
    const ObjectBlock block{Offset{in.i64()}, position, in.u32(), in.u32(), in.i64()};
    position += block.size_bytes;
    return block;
  });
  index.epochs = read_entries<storage::EpochStart>(
      in, kEpochBytes, [&] { return storage::EpochStart{storage::LeaderEpoch{in.i32()}, Offset{in.i64()}}; });
  index.aborted = read_entries<storage::AbortedTransaction>(
      in, kAbortedBytes, [&] { return storage::AbortedTransaction{in.i64(), Offset{in.i64()}, Offset{in.i64()}}; });
  index.open = read_entries<SpanningTransaction>(in, kOpenBytes, [&] {
    SpanningTransaction open{in.i64(), in.i16(), Offset{in.i64()}};
    const std::uint8_t outcome = in.u8();
    if (outcome > 1) in.fail();
    open.is_committed = outcome == 1;
    return open;
  });
  return index;
}

bool has_valid_blocks(const ObjectIndex& index) {
  Offset previous = index.begin;
  for (const ObjectBlock& block : index.blocks) {
    if (block.end <= previous || block.size_bytes < protocol::kBatchHeaderBytes) return false;
    previous = block.end;
  }
  return previous <= index.end;
}

bool has_valid_epochs(const ObjectIndex& index) {
  const auto falls = [](const storage::EpochStart& left, const storage::EpochStart& right) {
    return right.epoch <= left.epoch || right.start <= left.start;
  };
  return !index.epochs.empty() && index.epochs.front().start == index.begin && index.epochs.back().start < index.end &&
         std::ranges::adjacent_find(index.epochs, falls) == index.epochs.end();
}

bool has_valid_transactions(const ObjectIndex& index) {
  const auto overlaps = [&](const storage::AbortedTransaction& each) {
    return each.first <= each.marker && each.first < index.end && each.marker >= index.begin;
  };
  return std::ranges::all_of(index.aborted, overlaps) &&
         std::ranges::is_sorted(index.aborted, {}, &storage::AbortedTransaction::first) &&
         std::ranges::all_of(index.open, [&](const SpanningTransaction& each) { return each.first < index.end; });
}

}  // namespace object_layout
}  // namespace

void write_summary(const ObjectSummary& summary, protocol::Writer& out) {
  out.i64(summary.begin.value);
  out.i64(summary.end.value);
  out.u64(summary.batch_bytes);
  out.u32(summary.index_bytes);
  out.u32(summary.index_crc);
  out.i64(summary.max_timestamp);
  out.i32(summary.last_epoch.value);
}

ObjectSummary read_summary(protocol::Reader& in) {
  const ObjectSummary summary{
      storage::Offset{in.i64()},     storage::Offset{in.i64()}, in.u64(), in.u32(), in.u32(), in.i64(),
      storage::LeaderEpoch{in.i32()}};
  if (summary.begin.value < 0 || summary.end <= summary.begin || summary.batch_bytes > INT64_MAX ||
      summary.index_bytes < object_layout::kFixedBytes + kObjectTrailerBytes)
    in.fail();
  return summary;
}

std::size_t ObjectIndex::find_block(storage::Offset offset, std::int64_t timestamp_min) const {
  const auto found = std::find_if(std::ranges::upper_bound(blocks, offset, {}, &ObjectBlock::end), blocks.end(),
                                  [&](const ObjectBlock& block) { return block.max_timestamp >= timestamp_min; });
  return static_cast<std::size_t>(found - blocks.begin());
}

std::vector<storage::AbortedTransaction> ObjectIndex::find_aborted(storage::Offset from, storage::Offset to) const {
  std::vector<storage::AbortedTransaction> found;
  for (const storage::AbortedTransaction& each : aborted) {
    if (each.first >= to) break;
    if (each.marker >= from) found.push_back(each);
  }
  return found;
}

protocol::Bytes encode_object_index(const ObjectIndex& index) {
  namespace layout = object_layout;
  const std::size_t body_bytes = layout::kFixedBytes + index.blocks.size() * layout::kBlockBytes +
                                 index.epochs.size() * layout::kEpochBytes +
                                 index.aborted.size() * layout::kAbortedBytes + index.open.size() * layout::kOpenBytes;
  protocol::Bytes encoded(body_bytes + kObjectTrailerBytes);
  protocol::Writer out(encoded);
  out.i64(index.begin.value);
  out.i64(index.end.value);
  out.u32(static_cast<std::uint32_t>(index.blocks.size()));
  for (const ObjectBlock& block : index.blocks) {
    out.i64(block.end.value);
    out.u32(block.size_bytes);
    out.u32(block.crc);
    out.i64(block.max_timestamp);
  }
  out.u32(static_cast<std::uint32_t>(index.epochs.size()));
  for (const storage::EpochStart& each : index.epochs) {
    out.i32(each.epoch.value);
    out.i64(each.start.value);
  }
  out.u32(static_cast<std::uint32_t>(index.aborted.size()));
  for (const storage::AbortedTransaction& each : index.aborted) {
    out.i64(each.producer_id);
    out.i64(each.first.value);
    out.i64(each.marker.value);
  }
  out.u32(static_cast<std::uint32_t>(index.open.size()));
  for (const SpanningTransaction& each : index.open) {
    out.i64(each.producer_id);
    out.i16(each.producer_epoch);
    out.i64(each.first.value);
    out.boolean(each.is_committed);
  }
  out.u32(static_cast<std::uint32_t>(body_bytes));
  out.u32(protocol::crc32c(std::span(encoded).first(body_bytes)));
  out.u32(layout::kVersion);
  out.u32(layout::kMagic);
  return encoded;
}

Outcome<ObjectIndex> decode_object_index(protocol::ByteView encoded) {
  namespace layout = object_layout;
  if (encoded.size() < kObjectTrailerBytes) return Failure{"it is too short"};
  const protocol::ByteView body = encoded.first(encoded.size() - kObjectTrailerBytes);
  protocol::Reader trailer(encoded.last(kObjectTrailerBytes));
  const std::uint32_t body_bytes = trailer.u32();
  const std::uint32_t crc = trailer.u32();
  const std::uint32_t version = trailer.u32();
  if (trailer.u32() != layout::kMagic) return Failure{"it does not end like an object of Braid"};
  if (version != layout::kVersion)
    return Failure{"it has format version " + std::to_string(version) + ", which this release cannot read"};
  if (body_bytes != body.size() || crc != protocol::crc32c(body)) return Failure{"its index has a wrong checksum"};

  protocol::Reader in(body);
  ObjectIndex index = layout::read_index(in);
  if (!in.ok() || in.remaining() > 0 || index.begin.value < 0 || !layout::has_valid_blocks(index) ||
      !layout::has_valid_epochs(index) || !layout::has_valid_transactions(index))
    return Failure{"its index is inconsistent"};
  return index;
}

ObjectSummary summarize_object(const ObjectIndex& index, protocol::ByteView encoded) {
  ObjectSummary summary{.begin = index.begin,
                        .end = index.end,
                        .index_bytes = static_cast<std::uint32_t>(encoded.size()),
                        .index_crc = protocol::crc32c(encoded.first(encoded.size() - kObjectTrailerBytes)),
                        .last_epoch = index.epochs.back().epoch};
  for (const ObjectBlock& block : index.blocks) {
    summary.batch_bytes += block.size_bytes;
    summary.max_timestamp = std::max(summary.max_timestamp, block.max_timestamp);
  }
  return summary;
}

}  // namespace braid::broker

#include "broker/tiering/format/object_reader.h"

#include <algorithm>
#include <span>
#include <utility>

#include "broker/tiering/format/limits.h"
#include "protocol/base/crc32c.h"
#include "protocol/records/record_batch.h"

namespace braid::broker {
namespace {

ObjectError damaged_object(const std::string& key, const std::string& reason) {
  return object_error(ObjectErrorCause::kDamaged, "read", key, reason);
}

/// Appends the starts of a block's batches. Returns false unless they fill it, rise, and end at its end offset.
bool split_object_block(protocol::ByteView bytes, const ObjectBlock& block, storage::Offset previous_end,
                        std::size_t position, std::vector<ObjectBatches::Start>& starts) {
  // Only the first batch of an object may begin below the range, if the log start was inside of it.
  std::int64_t base_min = block.position == 0 ? 0 : previous_end.value;
  while (!bytes.empty()) {
    if (bytes.size() < protocol::kBatchHeaderBytes) return false;
    const std::int32_t length = protocol::Reader(bytes.subspan(protocol::batch_layout::kBatchLength)).i32();
    if (length < protocol::kBatchLengthMin || std::cmp_greater(length, bytes.size() - protocol::kBatchPrefixBytes))
      return false;
    const std::size_t size = protocol::kBatchPrefixBytes + static_cast<std::size_t>(length);
    const protocol::RecordBatch batch(bytes.first(size));
    if (batch.magic() != protocol::kBatchMagic || batch.base_offset() < base_min || batch.last_offset_delta() < 0 ||
        batch.next_offset() <= previous_end.value)
      return false;
    previous_end.value = base_min = batch.next_offset();
    starts.push_back({previous_end, position});
    position += size;
    bytes = bytes.subspan(size);
  }
  return previous_end == block.end;
}

}  // namespace

BlockRange blocks_within(const ObjectIndex& index, std::size_t begin, std::uint64_t bytes_max) {
  BlockRange blocks{begin, begin + 1};
  while (blocks.end < index.blocks.size() && range_of(index, {begin, blocks.end + 1}).bytes <= bytes_max) ++blocks.end;
  return blocks;
}

ObjectRange range_of(const ObjectIndex& index, BlockRange blocks) {
  const std::uint64_t begin = index.blocks[blocks.begin].position;
  const ObjectBlock& last = index.blocks[blocks.end - 1];
  return {begin, last.position + last.size_bytes - begin};
}

protocol::ByteView ObjectBatches::batch(std::size_t number) const {
  const std::size_t end = number + 1 < starts.size() ? starts[number + 1].position : bytes.size();
  return std::span(bytes).first(end).subspan(starts[number].position);
}

Outcome<ObjectBatches> decode_blocks(const ObjectIndex& index, BlockRange blocks, protocol::Bytes bytes) {
  if (bytes.size() != range_of(index, blocks).bytes) return Failure{"it is shorter than its index says"};
  ObjectBatches decoded{std::move(bytes)};
  std::size_t position = 0;
  for (std::size_t number = blocks.begin; number < blocks.end; ++number) {
    const ObjectBlock& block = index.blocks[number];
    const protocol::ByteView content = std::span(decoded.bytes).subspan(position, block.size_bytes);
    const storage::Offset previous_end = number == 0 ? index.begin : index.blocks[number - 1].end;
    const bool is_intact = protocol::crc32c(content) == block.crc;
    if (!is_intact || !split_object_block(content, block, previous_end, position, decoded.starts)) {
      return Failure{"the block with offsets " + std::to_string(previous_end.value) + " to " +
                     std::to_string(block.end.value - 1) + " at byte " + std::to_string(block.position) +
                     (is_intact ? " has malformed batches" : " has a wrong checksum")};
    }
    position += block.size_bytes;
  }
  return decoded;
}

ObjectResult<ObjectIndex> load_object_index(ObjectStore& store, const std::string& key, const ObjectSummary& summary) {
  TRY(const ObjectPart part, store.get(key, {summary.batch_bytes, summary.index_bytes}));
  if (part.object_bytes != summary.size_bytes()) {
    return damaged_object(key, "it has " + std::to_string(part.object_bytes) + " bytes, but its manifest says " +
                                   std::to_string(summary.size_bytes()));
  }
  Outcome<ObjectIndex> index = decode_object_index(part.bytes);
  if (index.has_error()) return damaged_object(key, index.error().message);
  if (summarize_object(*index, part.bytes) != summary)
    return damaged_object(key, "it is not the object that its manifest describes");
  return *std::move(index);
}

ObjectResult<ObjectSummary> load_object_summary(ObjectStore& store, const ListedObject& object) {
  if (object.size_bytes < kObjectTrailerBytes) return damaged_object(object.key, "it is too short");
  TRY(const ObjectPart trailer, store.get(object.key, {object.size_bytes - kObjectTrailerBytes, kObjectTrailerBytes}));
  const std::uint64_t index_bytes = protocol::Reader(trailer.bytes).u32() + kObjectTrailerBytes;
  if (index_bytes > object.size_bytes) return damaged_object(object.key, "it does not end with an index");
  TRY(const ObjectPart part, store.get(object.key, {object.size_bytes - index_bytes, index_bytes}));
  const Outcome<ObjectIndex> index = decode_object_index(part.bytes);
  if (index.has_error()) return damaged_object(object.key, index.error().message);
  const ObjectSummary summary = summarize_object(*index, part.bytes);
  if (summary.size_bytes() != object.size_bytes) return damaged_object(object.key, "its size differs from its index");
  return summary;
}

ObjectResult<ObjectBatches> load_blocks(ObjectStore& store, const std::string& key, const ObjectIndex& index,
                                        BlockRange blocks) {
  TRY(ObjectPart part, store.get(key, range_of(index, blocks)));
  Outcome<ObjectBatches> decoded = decode_blocks(index, blocks, std::move(part.bytes));
  if (decoded.has_error()) return damaged_object(key, decoded.error().message);
  return *std::move(decoded);
}

ObjectResult<> verify_object(ObjectStore& store, const std::string& key, const ObjectSummary& summary) {
  TRY(const ObjectIndex index, load_object_index(store, key, summary));
  for (BlockRange blocks; blocks.end < index.blocks.size();) {
    blocks = blocks_within(index, blocks.end, kObjectVerifyStepBytes);
    TRY(const ObjectBatches loaded, load_blocks(store, key, index, blocks));
    for (std::size_t number = 0; number < loaded.starts.size(); ++number) {
      const protocol::RecordBatch batch(loaded.batch(number));
      if (!batch.crc_matches())
        return damaged_object(key, "the batch at offset " + std::to_string(batch.base_offset()) + " has a wrong CRC");
    }
  }
  return {};
}

}  // namespace braid::broker

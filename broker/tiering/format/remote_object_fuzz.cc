// The index and the blocks of a remote object. The input is an index without its trailer, or else a block. The
// checksums are made to match, so that mutations reach the checks behind them.
#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "broker/tiering/format/object_reader.h"
#include "protocol/base/check.h"
#include "protocol/base/crc32c.h"
#include "protocol/records/record_batch.h"

namespace braid::broker {
namespace {

using protocol::check;

void take_index(protocol::ByteView body) {
  const protocol::Bytes example = encode_object_index({storage::Offset{0}, storage::Offset{1}});
  protocol::Bytes encoded(body.begin(), body.end());
  encoded.insert(encoded.end(), example.end() - kObjectTrailerBytes, example.end());
  protocol::Writer trailer(protocol::MutableBytes(encoded).last(kObjectTrailerBytes));
  trailer.u32(static_cast<std::uint32_t>(body.size()));
  trailer.u32(protocol::crc32c(body));
  const Outcome<ObjectIndex> index = decode_object_index(encoded);
  if (index.has_error()) return;
  check(encode_object_index(*index) == encoded, "an index has one encoding");
  check(summarize_object(*index, encoded).begin < index->end, "an object has offsets");
  check(index->find_block(index->begin) == 0 && index->find_block(index->end) == index->blocks.size(),
        "the blocks lie within the range");
  check(index->find_aborted(index->begin, index->end) == index->aborted, "the transactions overlap the range");
}

/// The first byte is the end offset.
void take_block(protocol::ByteView input) {
  if (input.empty()) return;
  const storage::Offset end{std::to_integer<std::int64_t>(input.front())};
  const protocol::ByteView block = input.subspan(1);
  const ObjectIndex index{
      storage::Offset{0}, end, {{end, 0, static_cast<std::uint32_t>(block.size()), protocol::crc32c(block)}}};
  const Outcome<ObjectBatches> batches = decode_blocks(index, {0, 1}, {block.begin(), block.end()});
  if (batches.has_error()) return;
  std::int64_t next = 0;
  for (std::size_t number = 0; number < batches->starts.size(); ++number) {
    const protocol::RecordBatch batch(batches->batch(number));
    check(batch.base_offset() >= next && batch.next_offset() == batches->starts[number].end.value, "offsets rise");
    next = batch.next_offset();
  }
  check(next == end.value, "the last batch ends the block");
}

}  // namespace
}  // namespace braid::broker

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const braid::protocol::ByteView input = std::as_bytes(std::span(data, size));
  static_cast<void>(braid::broker::decode_object_index(input));
  braid::broker::take_index(input);
  braid::broker::take_block(input);
  return 0;
}

#include "storage/batches/gap_batch.h"

#include <algorithm>

#include "protocol/wire/writer.h"

namespace braid::storage {

GapBatch make_gap_batch(std::int32_t offset_count, std::int64_t timestamp) {
  GapBatch bytes{};
  protocol::Writer out(bytes);
  out.i64(0);  // base offset
  out.i32(static_cast<std::int32_t>(bytes.size() - protocol::kBatchPrefixBytes));
  out.i32(0);  // leader epoch
  out.i8(protocol::kBatchMagic);
  out.u32(0);  // CRC
  out.i16(0);  // attributes
  out.i32(offset_count - 1);
  out.i64(protocol::kNoTimestamp);
  out.i64(timestamp);
  out.i64(protocol::kNoProducerId);
  out.i16(protocol::kNoProducerEpoch);
  out.i32(protocol::kNoSequence);
  out.i32(0);  // record count
  protocol::renew_crc(bytes);
  return bytes;
}

bool is_placeholder_batch(protocol::ByteView header) {
  if (header.size() < protocol::kBatchHeaderBytes) return false;
  const GapBatch gap = make_gap_batch(1, 0);
  const auto matches = [&](std::size_t begin, std::size_t end) {
    return std::ranges::equal(header.subspan(begin, end - begin), protocol::ByteView(gap).subspan(begin, end - begin));
  };
  namespace layout = protocol::batch_layout;
  return !matches(layout::kBatchLength, layout::kPartitionLeaderEpoch) &&
         matches(layout::kBaseTimestamp, layout::kMaxTimestamp) && matches(layout::kProducerId, gap.size());
}

}  // namespace braid::storage

#include "storage/gap_batch.h"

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

}  // namespace braid::storage

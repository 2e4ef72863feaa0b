#include "broker/partition/read/time_lookup.h"

#include "protocol/base/errc.h"
#include "protocol/records/body_stream.h"
#include "protocol/records/record_batch.h"

namespace braid::broker {
namespace {

using protocol::Result;
using storage::Offset;

constexpr std::size_t kContentBytesMax = 2'147'483'639;  // what a batch was allowed to unpack to when it came

std::int64_t time_of(const protocol::RecordBatch& batch, const protocol::RecordShape& record) {
  return batch.timestamp_type() == protocol::TimestampType::kLogAppendTime
             ? batch.max_timestamp()
             : protocol::add_delta(batch.base_timestamp(), record.timestamp_delta);
}

/// Its content may be many times larger than the batch, and goes by in pieces.
Result<std::optional<TimedRecord>> find_in_batch(const protocol::RecordBatch& batch, std::int64_t timestamp,
                                                 Offset from, Offset end, protocol::Decompressor& decompressor) {
  if (batch.codec_bits() > protocol::kCodecLast) return make_error_code(protocol::Errc::malformed);
  decompressor.start(batch.codec(), batch.body(), kContentBytesMax);
  protocol::BodyStream body(decompressor);
  for (std::int32_t index = 0; index < batch.record_count(); ++index) {
    TRY(const protocol::RecordShape record, read_record(body));
    const Offset offset{batch.base_offset() + record.offset_delta};
    if (offset >= end) break;
    const std::int64_t time = time_of(batch, record);
    if (offset >= from && time >= timestamp)
      return std::optional(TimedRecord{time, offset, batch.partition_leader_epoch()});
  }
  return std::optional<TimedRecord>{};
}

}  // namespace

Result<std::optional<TimedRecord>> find_time(const storage::ReadBatches& read, std::int64_t timestamp, Offset from,
                                             Offset end, protocol::Decompressor& decompressor, Offset& next) {
  for (const protocol::ByteView bytes : read.batches) {
    const protocol::RecordBatch batch(bytes);
    next = Offset{batch.next_offset()};
    if (batch.max_timestamp() < timestamp) continue;
    TRY(const std::optional<TimedRecord> found, find_in_batch(batch, timestamp, from, end, decompressor));
    if (found) return found;
  }
  return std::optional<TimedRecord>{};
}

}  // namespace braid::broker

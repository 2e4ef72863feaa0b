#include "broker/schedule/delivery_batch.h"

#include <algorithm>
#include <optional>
#include <vector>

#include "broker/schedule/limits.h"
#include "protocol/base/check.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"

namespace braid::broker {
namespace {

/// Reads a record that RecordIterator has accepted. The result borrows `encoded` and `headers`.
protocol::NewRecord record_for_delivery(protocol::ByteView encoded, protocol::WallTime now,
                                        std::vector<protocol::RecordHeader>& headers) {
  protocol::Reader in(encoded);
  const auto nullable = [&] -> std::optional<protocol::ByteView> {
    const std::int32_t size_bytes = in.varint();
    if (size_bytes < 0) return std::nullopt;
    return in.bytes(static_cast<std::size_t>(size_bytes));
  };
  in.varint();   // length
  in.i8();       // attributes
  in.varlong();  // timestamp delta
  in.varint();   // offset delta
  protocol::NewRecord record{now.milliseconds, nullable(), nullable()};
  const std::int32_t header_count = in.varint();
  protocol::RecordHeaders stored(in.bytes(in.remaining()), header_count);
  headers.clear();
  while (const std::optional<protocol::RecordHeader> header = stored.next()) headers.push_back(*header);
  record.headers = headers;
  return record;
}

/// The same compressed record under a new header.
protocol::Bytes restamp_own_batch(const ScheduledRecord& record, const protocol::BatchProperties& properties,
                                  protocol::WallTime now) {
  protocol::Bytes batch(record.own_batch.begin(), record.own_batch.end());
  protocol::stamp(batch, 0, protocol::kNoLeaderEpoch);
  protocol::Writer header(protocol::MutableBytes(batch).subspan(protocol::batch_layout::kAttributes));
  header.i16(static_cast<std::int16_t>(record.codec));
  header.i32(0);  // the last offset delta
  header.i64(now.milliseconds);
  header.i64(now.milliseconds);
  header.i64(properties.producer_id);
  header.i16(properties.producer_epoch);
  header.i32(properties.base_sequence);
  protocol::renew_crc(batch);
  return batch;
}

}  // namespace

ScheduledRecord ScheduledRecord::of(const protocol::RecordBatch& batch, protocol::ByteView encoded) {
  ScheduledRecord record{encoded, batch.codec()};
  if (batch.record_count() != 1 || record.codec == protocol::Codec::kNone) return record;
  protocol::Reader in(encoded);
  in.varint();  // length
  in.i8();      // attributes
  const std::int64_t timestamp_delta = in.varlong();
  const std::int32_t offset_delta = in.varint();
  if (timestamp_delta == 0 && offset_delta == 0) record.own_batch = batch.bytes();
  return record;
}

std::size_t stored_batch_bytes_max(const protocol::BatchRules& rules) {
  return std::min(rules.batch_bytes_max, rules.segment_bytes_max);
}

protocol::Bytes build_delivery_batch(std::span<const ScheduledRecord> records, protocol::BatchProperties properties,
                                     protocol::WallTime now, std::size_t target_bytes_max, ScheduleTools& tools) {
  const ScheduledRecord& first = records.front();
  if (records.size() == 1 && !first.own_batch.empty() && first.own_batch.size() <= target_bytes_max)
    return restamp_own_batch(first, properties, now);
  properties.codec = first.codec;
  tools.builder.start(properties);
  std::vector<protocol::RecordHeader> headers;
  for (const ScheduledRecord& record : records) tools.builder.add(record_for_delivery(record.encoded, now, headers));
  protocol::Bytes batch;
  const std::size_t content_bytes = tools.builder.uncompressed_bytes();
  const auto built = tools.builder.finish(tools.compressor, batch, 2 * content_bytes + kScheduleBatchBytesMax);
  protocol::check(built.has_value(), "compression does not double a batch");
  if (content_bytes > 2 * kScheduleBatchBytesMax) tools.builder = protocol::RecordBatchBuilder();
  return batch;
}

}  // namespace braid::broker

#include "broker/schedule/round_records.h"

#include <algorithm>
#include <optional>

#include "broker/schedule/due_time.h"
#include "broker/schedule/limits.h"
#include "protocol/base/check.h"
#include "protocol/wire/reader.h"

namespace braid::broker {
namespace {

/// Reads a record that RecordIterator has accepted. The result borrows `encoded` and `headers`.
protocol::NewRecord record_for_delivery(protocol::ByteView encoded, protocol::WallTime now,
                                        std::vector<protocol::RecordHeader>& headers) {
  protocol::Reader in(encoded);
  const auto nullable = [&]() -> std::optional<protocol::ByteView> {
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

}  // namespace

RoundRecords::RoundRecords(std::span<const std::int64_t> offsets, std::size_t first) : copies_(offsets.size()) {
  wanted_.reserve(offsets.size() - first);
  for (std::size_t place = first; place < offsets.size(); ++place) wanted_.emplace_back(offsets[place], place);
  std::sort(wanted_.begin(), wanted_.end());
}

ScheduleRead RoundRecords::next_read() const {
  constexpr std::int64_t kGapOffsetsMax = 32;  // reading past so few records is cheaper than another read
  ScheduleRead read;
  for (const auto& [offset, place] : std::span(wanted_).subspan(next_)) {
    if (read.ranges.empty() || offset - read.ranges.back().end > kGapOffsetsMax) {
      if (read.ranges.size() == kScheduleReadRangesMax) break;
      read.ranges.push_back({offset, offset});
    }
    read.ranges.back().end = offset + 1;
  }
  return read;
}

void RoundRecords::skip_below(std::int64_t offset) {
  while (!is_complete() && next_offset() < offset) ++next_;
}

void RoundRecords::collect(const protocol::RecordBatch& batch, const ScheduleSettings& settings,
                           protocol::RecordScanner& scanner) {
  const std::int64_t end = batch.next_offset();
  const auto wants_more = [&] { return !is_complete() && next_offset() < end; };
  skip_below(batch.base_offset());
  if (!wants_more()) return;
  const auto copy = [&](const protocol::Record& record, protocol::ByteView encoded) {
    skip_below(record.offset);
    if (wants_more() && next_offset() == record.offset) {
      copies_[wanted_[next_++].second] = {bytes_.size(), encoded.size(), due_time_of(record, settings).value_or(0),
                                          batch.codec()};
      bytes_.insert(bytes_.end(), encoded.begin(), encoded.end());
    }
    return wants_more();
  };
  static_cast<void>(scanner.for_each(batch, copy));  // the caller reports each record that is missing
  skip_below(end);
}

protocol::Bytes RoundRecords::build(std::size_t first, BatchLimits limits, protocol::BatchProperties properties,
                                    protocol::WallTime now, ScheduleTools& tools) const {
  constexpr std::size_t kGrowthBytesMax = 4;  // a record's offset delta and length may take more bytes than before
  properties.codec = copies_[first].codec;
  tools.builder.start(properties);
  std::vector<protocol::RecordHeader> headers;
  for (std::size_t place = first; place < copies_.size() && place - first < limits.records_max && has(place); ++place) {
    const Copy& copy = copies_[place];
    if (place > first && tools.builder.uncompressed_bytes() + copy.size_bytes + kGrowthBytesMax > limits.bytes_max)
      break;
    tools.builder.add(
        record_for_delivery(protocol::ByteView(bytes_).subspan(copy.begin, copy.size_bytes), now, headers));
  }
  protocol::Bytes batch;
  const std::size_t content_bytes = tools.builder.uncompressed_bytes();
  const auto built = tools.builder.finish(tools.compressor, batch, 2 * content_bytes + kScheduleBatchBytesMax);
  protocol::check(built.has_value(), "compression does not double a batch");
  if (content_bytes > 2 * kScheduleBatchBytesMax) tools.builder = protocol::RecordBatchBuilder();
  return batch;
}

}  // namespace braid::broker

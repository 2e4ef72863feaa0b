#include "storage/segment/segment_format.h"

#include <charconv>

#include "protocol/records/record_batch.h"
#include "storage/segment/limits.h"

namespace braid::storage {
namespace {

constexpr std::size_t kSegmentNameDigits = 20;

}  // namespace

std::string segment_stem(std::string_view directory, Offset base) {
  const std::string digits = std::to_string(base.value);
  return std::string(directory).append("/").append(kSegmentNameDigits - digits.size(), '0').append(digits);
}

std::optional<Offset> segment_base_of(std::string_view file_name) {
  if (file_name.find_first_not_of("0123456789") != kSegmentNameDigits) return std::nullopt;
  const std::string_view suffix = file_name.substr(kSegmentNameDigits);
  if (suffix != kLogSuffix && suffix != kOffsetIndexSuffix && suffix != kTimeIndexSuffix) return std::nullopt;
  Offset base;
  const auto parsed = std::from_chars(file_name.data(), file_name.data() + file_name.size(), base.value);
  return parsed.ec == std::errc{} ? std::optional(base) : std::nullopt;
}

void write_segment_info(protocol::Writer& out, const SegmentInfo& info) {
  out.i64(info.base.value);
  out.i64(info.end.value);
  out.i64(info.bytes);
  out.i64(info.first_timestamp);
  out.i64(info.timestamp_max);
  out.i64(info.timestamp_max_offset.value);
  out.i64(info.indexed_position);
  out.i64(info.indexed_timestamp);
  out.i32(info.offset_entries);
  out.i32(info.time_entries);
  out.boolean(info.has_gaps);
}

SegmentInfo read_segment_info(protocol::Reader& in) {
  const SegmentInfo info{.base = Offset{in.i64()},
                         .end = Offset{in.i64()},
                         .bytes = in.i64(),
                         .first_timestamp = in.i64(),
                         .timestamp_max = in.i64(),
                         .timestamp_max_offset = Offset{in.i64()},
                         .indexed_position = in.i64(),
                         .indexed_timestamp = in.i64(),
                         .offset_entries = in.i32(),
                         .time_entries = in.i32(),
                         .has_gaps = in.boolean()};
  if (info.base.value < 0 || info.end < info.base || info.indexed_position < 0 || info.bytes < info.indexed_position ||
      info.bytes > kSegmentSpanMax || info.offset_entries < 0 || info.time_entries < 0)
    in.fail();
  return info;
}

std::optional<BatchSummary> summarize_batch(protocol::ByteView bytes) {
  namespace layout = protocol::batch_layout;
  if (bytes.size() < protocol::kBatchHeaderBytes) return std::nullopt;
  const auto field = [&](std::size_t position) { return protocol::Reader(bytes.subspan(position)); };
  const std::int64_t base = field(layout::kBaseOffset).i64();
  const std::int64_t length = field(layout::kBatchLength).i32();
  const std::int64_t delta = field(layout::kLastOffsetDelta).i32();
  if (field(layout::kMagic).i8() != protocol::kBatchMagic || length < protocol::kBatchLengthMin || base < 0 ||
      delta < 0 || base >= INT64_MAX - delta)
    return std::nullopt;
  return BatchSummary{.base = Offset{base},
                      .end = Offset{base + delta + 1},
                      .bytes = length + std::int64_t{protocol::kBatchPrefixBytes},
                      .timestamp_max = field(layout::kMaxTimestamp).i64(),
                      .epoch = LeaderEpoch{field(layout::kPartitionLeaderEpoch).i32()}};
}

}  // namespace braid::storage

#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/base/bytes.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"
#include "storage/types.h"

/// File names and summaries of Kafka-format segments. See docs/internals/formats/partition_layout.md.
namespace braid::storage {

inline constexpr const char* kLogSuffix = ".log";
inline constexpr const char* kOffsetIndexSuffix = ".index";
inline constexpr const char* kTimeIndexSuffix = ".timeindex";

/// The path of a segment's files without the suffix: "orders-0/00000000000000000042".
std::string segment_stem(std::string_view directory, Offset base);
/// The base offset in the name of a .log, .index or .timeindex file; nullopt for any other name.
std::optional<Offset> segment_base_of(std::string_view file_name);

/// Everything needed to read or continue a segment without scanning it. The segment's owner stores it durably.
struct SegmentInfo {
  Offset base = {};  // at or below the first batch
  Offset end = {};   // after the last batch; the base while the segment is empty
  std::int64_t bytes = 0;
  std::int64_t first_timestamp = -1;  // the maximum timestamp of the first batch
  std::int64_t timestamp_max = -1;
  Offset timestamp_max_offset = {};     // the last offset of the first batch with that timestamp
  std::int64_t indexed_position = 0;    // in the last offset index entry
  std::int64_t indexed_timestamp = -1;  // in the last time index entry
  std::int32_t offset_entries = 0;
  std::int32_t time_entries = 0;
  bool has_gaps = false;  // some offsets in [base, end) belong to no batch

  bool operator==(const SegmentInfo&) const = default;
};

inline constexpr std::size_t kSegmentInfoBytes = 73;
void write_segment_info(protocol::Writer& out, const SegmentInfo& info);
/// Fails the reader if the values contradict each other.
SegmentInfo read_segment_info(protocol::Reader& in);

/// The header fields of a batch that a segment needs.
struct BatchSummary {
  Offset base;
  Offset end;
  std::int64_t bytes = 0;
  std::int64_t timestamp_max = -1;
  LeaderEpoch epoch;

  Offset last() const { return Offset{end.value - 1}; }
};

/// Parses the header at the front of `bytes`; nullopt if it is incomplete or impossible. Does not check the CRC.
std::optional<BatchSummary> summarize_batch(protocol::ByteView bytes);

}  // namespace braid::storage

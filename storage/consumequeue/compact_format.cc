#include "storage/consumequeue/compact_format.h"

#include <array>
#include <charconv>

#include "protocol/base/check.h"
#include "protocol/base/crc32c.h"
#include "protocol/wire/reader.h"
#include "protocol/wire/writer.h"
#include "storage/consumequeue/consume_queue_format.h"

namespace braid::storage {
namespace {

constexpr std::size_t kCompactFieldBytes = kCompactEntryBytes - 4;
constexpr std::size_t kCompactNameDigits = 20;
constexpr std::string_view kCompactFileSuffix = ".batches";

static_assert(kCompactFileOffsets % kQueueFileUnits == 0);

std::uint32_t compact_entry_crc(std::span<const std::byte, kCompactEntryBytes> bytes, std::int64_t index) {
  std::array<std::byte, 4> place{};
  protocol::Writer(place).u32(static_cast<std::uint32_t>(index));
  return protocol::crc32c(place, protocol::crc32c(bytes.first(kCompactFieldBytes)));
}

}  // namespace

Offset compact_file_begin(Offset offset) { return Offset{offset.value - offset.value % kCompactFileOffsets}; }

CompactFileId compact_file_id(const TopicId& topic, QueueId queue, Offset offset) {
  const Offset begin = compact_file_begin(offset);
  std::array<std::byte, 16 + 4 + 8> owner{};
  protocol::Writer writer(owner);
  writer.uuid(topic);
  writer.i32(queue.value);
  writer.i64(begin.value);
  return {.begin = begin, .seed = protocol::crc32c(owner)};
}

void encode(const CompactEntry& entry, const CompactFileId& file, std::span<std::byte, kCompactEntryBytes> out) {
  protocol::check(file.begin <= entry.first && entry.first < entry.end && entry.end <= file.end(),
                  "a compact entry lies within its file");
  protocol::Writer writer(out);
  writer.u32(static_cast<std::uint32_t>(entry.first.value - file.begin.value));
  writer.u32(static_cast<std::uint32_t>(entry.end.value - entry.first.value));
  writer.i64(entry.position.value);
  writer.i32(entry.size_bytes);
  writer.i64(entry.timestamp_max);
  writer.u32(compact_entry_crc(out, entry.index) ^ file.seed);
}

std::optional<CompactEntry> decode_compact(std::span<const std::byte, kCompactEntryBytes> bytes,
                                           const CompactFileId& file, std::int64_t index) {
  protocol::Reader reader(bytes);
  CompactEntry entry{.index = index};
  entry.first.value = file.begin.value + reader.u32();
  entry.end.value = entry.first.value + reader.u32();
  entry.position.value = reader.i64();
  entry.size_bytes = reader.i32();
  entry.timestamp_max = reader.i64();
  const bool is_valid = implied_seed(bytes, index) == file.seed && entry.first < entry.end && entry.end <= file.end() &&
                        entry.position.value >= 0 && entry.size_bytes >= 0;
  return is_valid ? std::optional(entry) : std::nullopt;
}

std::uint32_t implied_seed(std::span<const std::byte, kCompactEntryBytes> bytes, std::int64_t index) {
  return protocol::Reader(bytes.subspan(kCompactFieldBytes)).u32() ^ compact_entry_crc(bytes, index);
}

std::string compact_file_name(Offset offset) {
  const std::string digits = std::to_string(compact_file_begin(offset).value);
  return std::string(kCompactNameDigits - digits.size(), '0') + digits + std::string(kCompactFileSuffix);
}

std::optional<Offset> parse_compact_file_name(std::string_view name) {
  Offset begin{0};
  const auto parsed = std::from_chars(name.data(), name.data() + name.size(), begin.value);
  const bool is_offset = parsed.ec == std::errc{} && begin.value >= 0 && begin.value < kQueueOffsetEnd;
  return is_offset && name == compact_file_name(begin) ? std::optional(begin) : std::nullopt;
}

}  // namespace braid::storage

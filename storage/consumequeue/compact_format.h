#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "storage/types.h"

/// The bytes of a compact ConsumeQueue, as docs/internals/formats/consume_queue.md describes them. Pure; any thread.
namespace braid::storage {

inline constexpr std::size_t kCompactEntryBytes = 32;
/// The offsets that one file covers. It is a multiple of kQueueFileUnits, which decides when files are deleted.
inline constexpr std::int64_t kCompactFileOffsets = 1'200'000;

/// One batch, or the part of it that lies in one file. A size of 0 stands for lost records.
struct CompactEntry {
  std::int64_t index = 0;  // in its file
  Offset first = {};
  Offset end = {};
  LogPosition position = {};
  std::int32_t size_bytes = 0;
  std::int64_t timestamp_max = 0;

  std::int64_t at_bytes() const { return index * std::int64_t{kCompactEntryBytes}; }
  bool operator==(const CompactEntry&) const = default;
};

/// What an entry's bytes are relative to.
struct CompactFileId {
  Offset begin = {};       // the first offset that the file covers
  std::uint32_t seed = 0;  // keeps the entries of other files from passing the checksum

  Offset end() const { return Offset{begin.value + kCompactFileOffsets}; }
};

/// The first offset of the file that covers `offset`.
Offset compact_file_begin(Offset offset);
CompactFileId compact_file_id(const TopicId& topic, QueueId queue, Offset offset);

/// The entry must lie within the file's offsets.
void encode(const CompactEntry& entry, const CompactFileId& file, std::span<std::byte, kCompactEntryBytes> out);
/// Returns nullopt if the checksum fails or the values are impossible.
std::optional<CompactEntry> decode_compact(std::span<const std::byte, kCompactEntryBytes> bytes,
                                           const CompactFileId& file, std::int64_t index);
/// The seed with which these bytes pass their checksum, for tools that do not know the file's topic.
std::uint32_t implied_seed(std::span<const std::byte, kCompactEntryBytes> bytes, std::int64_t index);

inline constexpr std::string_view kCompactDirectorySuffix = ".compact";

/// The name of the file that covers `offset`.
std::string compact_file_name(Offset offset);
/// The first offset of the file with this name, or nullopt if it is not the name of a compact file.
std::optional<Offset> parse_compact_file_name(std::string_view name);

}  // namespace braid::storage

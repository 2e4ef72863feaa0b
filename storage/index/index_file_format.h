#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "protocol/base/bytes.h"
#include "storage/types.h"

namespace braid::storage {

// The bytes of RocketMQ's IndexFile: docs/internals/formats/index_file.md.

inline constexpr std::string_view kIndexFileDirectory = "index";
inline constexpr std::size_t kIndexFileHeaderBytes = 40;
inline constexpr std::size_t kIndexFileSlotBytes = 4;
inline constexpr std::size_t kIndexFileEntryBytes = 20;

/// A file does not state its geometry. Only tests use another one.
struct IndexGeometry {
  std::int32_t slots = 5'000'000;
  std::int32_t entries = 20'000'000;  // including entry 0, which is unused

  static std::uint64_t slot_position(std::int32_t slot) {
    return kIndexFileHeaderBytes + static_cast<std::uint64_t>(slot) * kIndexFileSlotBytes;
  }
  std::uint64_t entry_position(std::int32_t number) const {
    return slot_position(slots) + static_cast<std::uint64_t>(number) * kIndexFileEntryBytes;
  }
  std::uint64_t file_bytes() const { return entry_position(entries); }
};

struct IndexFileHeader {
  std::int64_t begin_timestamp = 0;
  std::int64_t end_timestamp = 0;
  std::int64_t begin_position = 0;
  std::int64_t end_position = 0;
  std::int32_t slots_used = 0;
  std::int32_t next_entry = 1;

  static IndexFileHeader decode(protocol::ByteView bytes);
  void encode(protocol::MutableBytes bytes) const;
  /// What an entry stores of a timestamp. Monotonic, so time ranges can be compared in this form.
  std::int32_t seconds_of(std::int64_t timestamp) const;
};

struct IndexFileEntry {
  std::int32_t key_hash = 0;
  std::int64_t position = 0;
  std::int32_t seconds = 0;
  std::int32_t previous = 0;  // in the same slot; 0: none

  static IndexFileEntry decode(protocol::ByteView bytes);
  void encode(protocol::MutableBytes bytes) const;
};

/// What Braid stores as an entry's position. Unlike a CommitLog position, it survives relocation and compaction.
struct RecordAddress {
  static constexpr int kOffsetBits = 44;
  /// Later offsets are not indexed; look-ups scan them.
  static constexpr Offset kOffsetEnd{std::int64_t{1} << kOffsetBits};

  QueueId queue;
  Offset offset;

  /// None for a position that RocketMQ wrote.
  static std::optional<RecordAddress> decode(std::int64_t position);
  std::int64_t encode() const;
  auto operator<=>(const RecordAddress&) const = default;
};

/// Hashes the keys of one topic: the absolute value of Java's String.hashCode of `topic#key`.
class IndexKeyHasher {
 public:
  explicit IndexKeyHasher(std::string_view topic);
  std::int32_t operator()(std::string_view key) const;

 private:
  const std::int64_t prefix_hash_;
};

/// `index/yyyyMMddHHmmssSSS`, in UTC.
std::string index_file_path(std::int64_t created_ms);

}  // namespace braid::storage

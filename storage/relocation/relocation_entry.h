#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "protocol/base/bytes.h"
#include "protocol/base/clock.h"
#include "protocol/base/result.h"
#include "storage/relocation/relocated_files.h"
#include "storage/relocation/span.h"
#include "storage/types.h"

namespace braid::storage {

/// The records below `end` were appended at or before `time_ms`, whatever their timestamps say.
struct AgeMark {
  Offset end = {};
  std::int64_t time_ms = 0;
};

/// How far a partition has been compacted.
struct CompactionProgress {
  Offset clean_end = {};                        // keys below it are unique
  std::optional<std::int64_t> horizon_ms = {};  // when the next tombstone may be removed
};

/// The durable cleaning state of one partition. Format: docs/internals/formats/relocation.md.
struct RelocationEntry {
  PartitionKey key = {};
  Offset start = {};     // the log start
  Offset boundary = {};  // [start, boundary) is in `segments`, the rest in the layout's own files
  CompactionProgress compaction = {};
  AgeMark age_mark = {};
  std::uint32_t generation = 0;  // of the last compaction
  std::vector<EpochStart> epochs = {};
  std::vector<RelocatedSegment> segments = {};
  bool truncates = false;  // the layout's own log is reset to `boundary` right after this entry

  /// Moves the log start up and drops the segments and epochs below it.
  void trim(Offset new_start);
  /// One for each segment, whole.
  std::vector<Span> spans() const;
};

using RelocationEntries = std::map<PartitionKey, RelocationEntry>;

/// A record batch whose only record holds the entry.
protocol::Result<protocol::Bytes> encode_relocation_batch(const RelocationEntry& entry, protocol::WallTime now);
/// Replaces the partition's earlier entry. Fails with corrupt, or with foreign for a newer format.
protocol::Result<void> replay_relocation_batch(protocol::ByteView batch, RelocationEntries& entries);

}  // namespace braid::storage

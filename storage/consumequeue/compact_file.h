#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "storage/consumequeue/compact_format.h"
#include "storage/consumequeue/limits.h"
#include "storage/env/file_system.h"

namespace braid::storage {

/// Reads and searches one file of a compact queue through a window of entries. It serves one lookup on one thread.
///
/// The entries below the queue's written end come first and are sorted. A truncation or a crash may leave others
/// behind them, but those are either invalid or begin at or above the written end, so they never mislead a search.
class CompactFile {
 public:
  /// The file must outlive this object.
  CompactFile(File& file, const CompactFileId& id, std::uint64_t size_bytes);

  std::int64_t entry_count() const { return count_; }
  /// Returns nullopt if the entry is invalid or beyond the file's end.
  Result<std::optional<CompactEntry>> load(std::int64_t index);
  /// The number of leading entries that begin below `limit`, which must not exceed the written end. `end_hint` is
  /// where the file's entries probably end, and only affects the speed.
  Result<std::int64_t> count_below(Offset limit, Offset end_hint);

 private:
  Result<void> move_window(std::int64_t index);
  std::optional<CompactEntry> in_window(std::int64_t index) const;
  std::int64_t bisect_window(std::int64_t low, std::int64_t high, Offset limit) const;

  File& file_;
  const CompactFileId id_;
  const std::int64_t count_;
  std::int64_t window_begin_ = 0;
  std::int64_t window_end_ = 0;
  std::size_t window_bytes_ = 0;  // fewer than asked for if the file was truncated meanwhile
  std::array<std::byte, kCompactWindowEntries * kCompactEntryBytes> window_;
};

}  // namespace braid::storage

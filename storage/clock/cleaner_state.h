#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string_view>

#include "protocol/base/clock.h"
#include "storage/clock/age_clock.h"
#include "storage/env/file_system.h"
#include "storage/types.h"

namespace braid::storage {

inline constexpr std::string_view kCleanerStatePath = "cleaner-state";

/// The content of `cleaner-state`. The format is in docs/internals/formats/relocation.md.
struct CleanerState {
  /// Suspends all retention and compaction of the topics that existed when the file was missing or damaged.
  struct Hold {
    std::int64_t elapsed_ms = 0;  // uptime
    std::set<TopicId> topics = {};
    bool operator==(const Hold&) const = default;
  };

  AgeClock::State clock = {};
  std::optional<Hold> hold = {};

  /// Fails with corrupt.
  static Result<CleanerState> decode(ByteView bytes);
  protocol::Bytes encode() const;
  /// Fails with corrupt or an I/O error, also if the file is missing.
  static Result<CleanerState> load(FileSystem& files);
  /// Replaces the file atomically. On a full disk, it overwrites the file instead.
  Result<void> save(FileSystem& files) const;
  bool operator==(const CleanerState&) const = default;
};

/// Continues the clock that a directory has saved. Without a readable file the clock has no past, and the directory's
/// cleaner begins a hold. Blocks on the disk.
AgeClock load_age_clock(FileSystem& files, const protocol::Clock& clock);

}  // namespace braid::storage

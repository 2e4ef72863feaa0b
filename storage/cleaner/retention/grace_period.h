#pragma once

#include <cstdint>
#include <set>
#include <string_view>

#include "storage/cleaner/survey/policy.h"
#include "storage/env/file_system.h"
#include "storage/types.h"

namespace braid::storage {

inline constexpr std::string_view kCleanerStatePath = "cleaner-state";

/// Holds back the deletion of existing topics' records when the operator may not expect it. The period is counted in
/// broker uptime, across restarts, so no change of the wall clock can end it. Format:
/// docs/internals/formats/relocation.md.
struct GracePeriod {
  enum class Reason : std::uint8_t {
    kNone,
    kUpgrade,    // no cleaner has run on this directory: holds retention and compaction
    kClockJump,  // the wall clock is far ahead of the last run: holds what depends on time
  };

  Reason reason = Reason::kNone;
  std::int64_t elapsed_ms = 0;
  std::set<TopicId> topics = {};

  /// Reads the saved state and starts a period for `existing` if there is a reason. A missing or damaged file counts as
  /// an upgrade, which is the safe side.
  static GracePeriod load(FileSystem& files, const std::set<TopicId>& existing, std::int64_t now_ms);
  /// Replaces the saved state atomically.
  Result<void> save(FileSystem& files, std::int64_t now_ms) const;
  /// Removes from a topic's policy what is on hold.
  void restrict(const TopicId& topic, CleaningPolicy& policy) const;
};

}  // namespace braid::storage

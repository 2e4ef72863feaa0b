#pragma once

#include <cstddef>
#include <cstdint>

namespace braid::storage {

/// What retention keeps of a partition. A negative limit is no limit, so the default keeps everything.
struct RetentionLimits {
  std::int64_t ms = -1;
  std::int64_t bytes = -1;

  bool deletes() const { return ms >= 0 || bytes >= 0; }
  bool operator==(const RetentionLimits&) const = default;
};

/// A topic's cleaning settings. The defaults keep everything where it is. A negative limit is no limit.
struct CleaningPolicy {
  RetentionLimits retention = {};
  std::int64_t relocate_after_ms = -1;
  bool relocates_scattered = false;  // commitlog.relocate=auto

  bool compacts = false;
  double dirty_ratio_min = 0.5;
  std::int64_t compaction_lag_ms_min = 0;
  std::int64_t compaction_lag_ms_max = INT64_MAX;
  std::int64_t delete_retention_ms = 0;

  std::int64_t segment_ms = INT64_MAX;
  std::int64_t segment_bytes = INT32_MAX;

  bool operator==(const CleaningPolicy&) const = default;
};

/// The broker's cleaning settings.
struct CleanerSettings {
  std::int64_t initial_delay_ms = 0;       // before the first retention check
  std::int64_t retention_interval_ms = 0;  // between retention checks
  std::int64_t backoff_ms = 0;             // between compaction checks
  std::int64_t grace_ms = 0;
  bool compaction_enabled = true;
  std::size_t key_bytes_max = std::size_t{128} << 20;
  double bytes_per_second_max = 0;  // of relocation and compaction; 0: no limit
  /// Compaction replaces about this much at a time, or less on a small disk. A memory limit lowers it.
  std::int64_t range_bytes_max = std::int64_t{64} << 20;
  /// A survey has about this many spans of single CommitLog files, 6 MiB, and merges the rest. Only tests change it.
  std::int64_t surveyed_spans_max = std::int64_t{1} << 16;
};

/// `time_ms + duration_ms` without overflow. The duration must not be negative.
constexpr std::int64_t later_by(std::int64_t time_ms, std::int64_t duration_ms) {
  return time_ms > INT64_MAX - duration_ms ? INT64_MAX : time_ms + duration_ms;
}

}  // namespace braid::storage

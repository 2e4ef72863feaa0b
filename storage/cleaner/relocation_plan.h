#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <span>

#include "storage/cleaner/survey.h"
#include "storage/relocation/layout_space.h"

namespace braid::storage {

/// What has to be done so that mostly dead CommitLog files can be freed.
struct RelocationPlan {
  std::map<std::size_t, Offset> boundaries;  // the new boundary, by index in the survey
  bool rewrites_internal_topics = false;
  bool needs_reserve = false;
  bool rolls = false;  // the active file
};

struct DiskPressure {
  bool eager = false;
  std::int64_t available_bytes = INT64_MAX / 2;
  std::int64_t total_bytes = INT64_MAX / 2;
  std::int64_t reserve_bytes = 0;  // can be made available in addition
  bool full = false;               // records have been refused, so even a small gain is worth a move
};

/// A pure function. docs/operations/retention.md describes the rules.
RelocationPlan plan_relocation(const Survey& survey, std::span<const SharedFile> files, DiskPressure pressure,
                               std::int64_t now_ms, std::int64_t retention_interval_ms);

/// A pure function. About how many bytes of the oldest records must be deleted before relocation on a full disk can
/// bring its free space to `wanted_bytes`. It is 0 if relocation gets there by itself.
std::int64_t estimate_shortfall(const Survey& survey, std::span<const SharedFile> files, DiskPressure pressure,
                                std::int64_t wanted_bytes);

}  // namespace braid::storage

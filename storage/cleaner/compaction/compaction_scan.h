#pragma once

#include <optional>

#include "storage/cleaner/job/store_access.h"

namespace braid::storage {

/// As StoreAccess::scan(). Damage in a relocated segment ends the scan, and its offset is returned. Damage in the
/// layout's own files blocks the partition's compaction, and fails as report_blocked_compaction() does.
Result<std::optional<Offset>> scan_for_compaction(StoreAccess& access, const SurveyedPartition& partition, Offset from,
                                                  Offset end, const StoreAccess::Visitor& visit);

/// Counts the partition as blocked at `damaged`, and logs the commands that let compaction continue. Always fails:
/// with not_yet, which the callers do not log again.
Result<void> report_blocked_compaction(StoreAccess& access, const SurveyedPartition& partition, Offset damaged);

}  // namespace braid::storage

#pragma once

#include <cstdint>

#include "storage/cleaner/relocation_plan.h"
#include "storage/cleaner/store_access.h"

namespace braid::storage {

/// Moves the planned records, and those older than commitlog.relocate.after.ms, from the CommitLog into segments, and
/// updates the survey. Batches are copied byte for byte.
Result<void> relocate(StoreAccess& access, Survey& survey, const RelocationPlan& plan, std::int64_t now_ms);

/// Appends the catalog's live entries again and deletes the older ones.
Result<void> rewrite_catalog(StoreAccess& access);

}  // namespace braid::storage

#pragma once

#include <cstddef>
#include <cstdint>

#include "storage/cleaner/store_access.h"

namespace braid::storage {

/// Compacts the partition if it is due, in as many passes as the key memory requires, and updates `partition`. Each
/// pass writes new segments and replaces the old records with one catalog entry, so a crash leaves either set, whole.
Result<void> compact_if_due(StoreAccess& access, SurveyedPartition& partition, std::size_t key_bytes_max,
                            std::int64_t now_ms);

}  // namespace braid::storage

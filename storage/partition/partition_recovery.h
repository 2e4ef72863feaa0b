#pragma once

#include <cstdint>
#include <memory>
#include <vector>

#include "storage/partition/catalog.h"
#include "storage/partition/io_pool.h"
#include "storage/partition/partition_log.h"
#include "storage/partition/partition_options.h"

namespace braid::storage {

/// What opening a partition store found.
struct PartitionReport {
  std::vector<FileFinding> errors;     // why the store cannot be opened
  std::vector<FileFinding> repairs;    // damaged files that were replaced
  std::vector<FileFinding> reindexed;  // not damage, because a full disk postpones the writing of indexes
  std::vector<FileFinding> discarded;  // what does not continue a log; whole batches are set aside
  std::vector<FileFinding> lost;       // see pad_lost_segments()
  std::int64_t scanned_bytes = 0;      // valid batches beyond the recovery points
};

struct RecoveredPartition {
  std::shared_ptr<PartitionLog> log;
  bool changed = false;       // it differs from its catalog entry
  bool was_given_up = false;  // its directory was emptied before a rebuild
};

/// Loads or creates the catalog and recovers all partitions in parallel. Everything they hold is durable afterwards.
/// Needs free disk space only to copy batches that it cuts off. Fails with no_log if data that was once durable is
/// missing, unless PartitionOptions::may_lose_segments allows that.
Result<std::vector<RecoveredPartition>> recover_partitions(FileCache& cache, Catalog& catalog, IoPool& pool,
                                                           const PartitionOptions& options, PartitionReport& report);

}  // namespace braid::storage

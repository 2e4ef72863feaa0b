#pragma once

#include "storage/partition/partition_options.h"

namespace braid::storage {

/// A deterministic PartitionStore that soon evicts batches and descriptors, syncs in rounds, and rewrites its catalog.
inline PartitionOptions small_partition_options() {
  return {.recent_bytes = 2000,
          .open_files_max = 3,
          .reserve_bytes_min = 0,
          .io_threads = 0,
          .separate_syncs_max = 2,
          .catalog_slack_bytes = 2000};
}

}  // namespace braid::storage

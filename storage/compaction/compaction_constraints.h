#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "storage/offsets/aborted_transaction.h"
#include "storage/types.h"

namespace braid::storage {

/// What compaction must know about a partition besides its batches.
struct CompactionConstraints {
  struct Producer {
    std::int16_t epoch = 0;
    std::int32_t last_sequence = 0;
    Offset last_offset{-1};  // of its last batch or marker
  };

  std::map<std::int64_t, Producer> producers = {};  // the active ones, by id
  std::vector<AbortedTransaction> aborted = {};     // at least those that overlap the dirty range
  Offset replicated_end{INT64_MAX};                 // a replica may lack the tombstones and markers at or above it
  Offset pending_end = {};                          // `replicated_end` is about to rise to it
};

}  // namespace braid::storage

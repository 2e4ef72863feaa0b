#pragma once

#include <cstdint>

#include "storage/types.h"

namespace braid::storage {

/// The batches of one producer from `first` up to its abort marker. read_committed consumers skip them, and compaction
/// removes them.
struct AbortedTransaction {
  std::int64_t producer_id = 0;
  Offset first;
  Offset marker;

  bool operator==(const AbortedTransaction&) const = default;
};

}  // namespace braid::storage

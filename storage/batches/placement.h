#pragma once

#include <cstddef>

#include "storage/types.h"

namespace braid::storage {

/// Where a partition's next batch lies in a shared log, and how densely the later ones follow. All fields may be
/// estimates, so they can only decide the order and the size of reads.
struct Placement {
  LogPosition position;
  std::size_t batch_bytes = 0;  // the average
  double share = 0;             // of the log's bytes around that position
};

}  // namespace braid::storage

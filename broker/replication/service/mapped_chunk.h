#pragma once

#include "storage/env/mapping_set.h"

namespace braid::broker {

class MappedReads;

/// The file mappings that hold batches of one catch-up read. User space must not read those batches.
struct MappedChunk {
  MappedReads& reads;
  storage::MappingSet files = {};
};

}  // namespace braid::broker

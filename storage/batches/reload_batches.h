#pragma once

#include <span>

#include "protocol/base/bytes.h"
#include "storage/env/mapping_set.h"

namespace braid::storage {

/// Brings batches that were evicted after their read back into the page cache, and checks their CRCs again. Each piece
/// that lies in one of the files must consist of whole batches; other pieces are ignored. Returns false if a batch is
/// unreadable or corrupt. Waits for the disk.
bool reload_batches(const MappingSet& files, std::span<const protocol::ByteView> pieces);

}  // namespace braid::storage

#pragma once

#include "broker/tiering/manifest/manifest_tree.h"

namespace braid::broker {

/// Whether the tree's batch with this offset is the given one, byte for byte. A single broker that runs on a backup
/// reuses offsets within one leader epoch, so only the batches can tell its two histories apart. It blocks.
ObjectResult<bool> has_same_batch(ObjectStore& store, const ManifestTree& tree, storage::Offset offset,
                                  protocol::ByteView batch);

}  // namespace braid::broker

#include "broker/tiering/service/log_comparison.h"

#include <algorithm>
#include <optional>
#include <string>

#include "broker/tiering/format/object_reader.h"

namespace braid::broker {

ObjectResult<bool> has_same_batch(ObjectStore& store, const ManifestTree& tree, storage::Offset offset,
                                  protocol::ByteView batch) {
  if (offset < tree.root->start) return false;
  TRY(const std::optional<ManifestEntry> object, tree.find_object(offset));
  if (!object) return false;
  const std::string key = tree.key_of(*object);
  TRY(const ObjectIndex index, load_object_index(store, key, object->summary()));
  const std::size_t block = index.find_block(offset);
  if (block == index.blocks.size()) return false;
  TRY(const ObjectBatches batches, load_blocks(store, key, index, {block, block + 1}));
  for (std::size_t number = 0; number < batches.starts.size(); ++number)
    if (batches.starts[number].end > offset) return std::ranges::equal(batches.batch(number), batch);
  return false;
}

}  // namespace braid::broker

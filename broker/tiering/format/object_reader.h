#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "broker/tiering/format/object_index.h"
#include "broker/tiering/store/object_store.h"

/// Reads parts of an object with one ranged request each, and verifies them. The functions that take a store block.
/// An object that fails a check is reported with ObjectErrorCause::kDamaged and its key.
namespace braid::broker {

/// The blocks [begin, end) of an object.
struct BlockRange {
  std::size_t begin = 0;
  std::size_t end = 0;
};

/// The blocks from `begin` on that have at most `bytes_max` bytes, but at least one.
BlockRange blocks_within(const ObjectIndex& index, std::size_t begin, std::uint64_t bytes_max);
/// Where blocks lie in their object. There must be at least one.
ObjectRange range_of(const ObjectIndex& index, BlockRange blocks);

/// Verified blocks. They hold whole batches with rising offsets.
struct ObjectBatches {
  struct Start {
    storage::Offset end;  // of the batch
    std::size_t position = 0;
  };

  protocol::Bytes bytes = {};
  std::vector<Start> starts = {};

  protocol::ByteView batch(std::size_t number) const;
};

/// Checks the bytes of range_of(index, blocks) against the index.
Outcome<ObjectBatches> decode_blocks(const ObjectIndex& index, BlockRange blocks, protocol::Bytes bytes);

ObjectResult<ObjectIndex> load_object_index(ObjectStore& store, const std::string& key, const ObjectSummary& summary);
/// Derives from an object alone what its manifest would say of it. This takes two requests.
ObjectResult<ObjectSummary> load_object_summary(ObjectStore& store, const ListedObject& object);
ObjectResult<ObjectBatches> load_blocks(ObjectStore& store, const std::string& key, const ObjectIndex& index,
                                        BlockRange blocks);
/// Reads the whole object piece by piece, and also checks each batch's own CRC.
ObjectResult<> verify_object(ObjectStore& store, const std::string& key, const ObjectSummary& summary);

}  // namespace braid::broker

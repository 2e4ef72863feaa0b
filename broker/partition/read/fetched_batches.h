#pragma once

#include <cstddef>

#include "broker/partition/limits.h"
#include "protocol/base/recycled_memory.h"
#include "storage/log_store.h"

namespace braid::broker {

/// Whether the batch has no records. Only its size is used.
bool is_only_header(protocol::ByteView batch);
/// Whether the batch, which may lie in a file mapping, has neither records nor a producer: see
/// storage/batches/gap_batch.h.
bool is_gap_batch(protocol::ByteView batch);

/// Whole batches of one partition, in the form in which a response sends them: either copied or in file mappings.
struct FetchedBatches {
  protocol::RecycledBytes copied = {};                       // back to back
  protocol::RecycledVector<protocol::ByteView> mapped = {};  // adjacent batches share a range
  storage::MappingSet files = {};
  std::size_t mapped_bytes = 0;
  storage::Offset end = {};      // after the last batch, if there is one
  bool is_only_headers = false;  // there are batches, and none of them has a record

  /// Takes over the result of a read. It leaves out each gap batch that another batch follows, because Kafka has none,
  /// and kafka-go panics at two adjacent batches without records. Of mapped bytes it reads only batches of that size.
  static FetchedBatches pack(storage::ReadBatches read);

  /// Adds the batches that follow, with the same rule for gap batches. Both must be copied, and not empty.
  void append(const FetchedBatches& next);

  std::size_t bytes() const { return copied.size() + mapped_bytes; }
  /// What the batches count against fetch.memory.bytes.
  std::size_t memory_bytes() const { return copied.size() + mapped_bytes / kMappedBytesPerMemoryByte; }
  /// The value of a response's records field. For mapped batches only its size is valid: the encoder leaves a hole,
  /// which attach_batches() fills.
  protocol::ByteView field() const {
    return mapped.empty() ? protocol::ByteView(copied) : protocol::ByteView(mapped.front().data(), mapped_bytes);
  }
};

}  // namespace braid::broker

#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "protocol/records/record_batch.h"

namespace braid::storage {

/// A valid record batch without records or a producer. It covers offsets that compaction removed before they were
/// replicated, so that both layouts keep consecutive offsets. Consumers skip it, and local compaction removes it.
using GapBatch = std::array<std::byte, protocol::kBatchHeaderBytes>;

GapBatch make_gap_batch(std::int32_t offset_count, std::int64_t timestamp);

/// Whether this header is that of a gap batch with a payload: the placeholder for deleted batches in a segment.
bool is_placeholder_batch(protocol::ByteView header);

}  // namespace braid::storage

#pragma once

#include <cstdint>

namespace braid::storage {

/// When a partition rolls its active segment, and how densely it is indexed. The defaults are Kafka's.
struct SegmentPolicy {
  std::int64_t bytes = std::int64_t{1} << 30;         // segment.bytes
  std::int64_t roll_ms = 604'800'000;                 // segment.ms
  std::int64_t jitter_ms = 0;                         // segment.jitter.ms
  std::int64_t index_bytes = std::int64_t{10} << 20;  // segment.index.bytes
  std::int64_t index_interval_bytes = 4096;           // index.interval.bytes
};

}  // namespace braid::storage

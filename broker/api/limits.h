#pragma once

#include <cstddef>
#include <cstdint>

namespace braid::broker {

/// Partitions that one CreateTopics, CreatePartitions or Metadata request may create. Kafka allows 10,000.
inline constexpr std::int64_t kNewPartitionsPerRequestMax = 200'000;

/// Memory for one DescribeConfigs or DescribeGroups response, which a small request can multiply by repeating a name.
inline constexpr std::size_t kAdminResponseMemoryBytesMax = std::size_t{256} << 20;

/// Resources in one DescribeConfigs request. This bounds the time for which it occupies an event loop.
inline constexpr std::size_t kDescribedResourcesMax = 250'000;

/// An event loop describes this many partitions in about a millisecond. A worker encodes larger Metadata and
/// OffsetFetch responses.
inline constexpr std::size_t kPartitionsDescribedOnLoopMax = 5000;

}  // namespace braid::broker

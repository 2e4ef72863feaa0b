#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace braid::broker {

/// Partitions that one CreateTopics, CreatePartitions or Metadata request may create. Kafka allows 10,000.
inline constexpr std::int64_t kNewPartitionsPerRequestMax = 200'000;

/// A response about many groups is built in blocks of this size. The lane serves other requests after each, which takes
/// about a millisecond.
inline constexpr std::size_t kResponsePieceBytes = std::size_t{64} << 10;

/// The memory that building a Metadata response takes for each partition, if each has a topic of its own.
inline constexpr std::size_t kMetadataResponseBytesPerPartition = 320;

/// Resources in one DescribeConfigs request. This bounds the time for which it occupies an event loop.
inline constexpr std::size_t kDescribedResourcesMax = 250'000;

/// An event loop describes this many partitions in about a millisecond. A worker encodes larger Metadata
/// responses, and those of OffsetFetch for one group.
inline constexpr std::size_t kPartitionsDescribedOnLoopMax = 5000;

/// Injected faults. Every request searches them, and one response describes them all.
inline constexpr std::size_t kFaultsMax = 1000;
inline constexpr std::size_t kFaultDefinitionBytesMax = 4096;
/// A client may retry without a pause, so only a fault's first hits are all logged.
inline constexpr std::int64_t kFaultHitsLoggedMax = 100;
inline constexpr std::int64_t kFaultHitsPerLogLine = 1000;
/// A delayed response checks this often whether it is due, or its fault has been cleared.
inline constexpr std::chrono::milliseconds kFaultDelayStep{5};

}  // namespace braid::broker

#pragma once

#include <cstddef>
#include <cstdint>

#include "broker/bench/host/units.h"

namespace braid::bench {

/// The defaults of Kafka's clients for fetch.max.wait.ms, max.partition.fetch.bytes, fetch.max.bytes and
/// request.timeout.ms.
inline constexpr std::int32_t kFetchWaitMs = 500;
inline constexpr std::int32_t kPartitionFetchBytes = 1 * kMiB;
inline constexpr std::int32_t kFetchBytes = 50 * kMiB;
inline constexpr std::int32_t kRequestTimeoutMs = 30'000;

/// The TLS handshake and the SASL login together. Ctrl-C does not interrupt them.
inline constexpr std::int32_t kLoginTimeoutMs = 10'000;
/// In a cluster, a broker that takes longer to return metadata is passed over for the next one.
inline constexpr double kMetadataSecondsMax = 5;

/// A larger frame is a protocol error. The first bytes of TLS and HTTP both read as a length above this.
inline constexpr std::int32_t kResponseBytesMax = 256 * kMiB;
/// The initial size of a receive buffer, which grows to the largest frame.
inline constexpr std::size_t kInboxBytes = 64 * kKiB;
/// A Produce request gets no further batch beyond this size, so that it stays below socket.request.max.bytes.
inline constexpr std::size_t kProduceBytesMax = 16 * kMiB;

/// Producers choose among this many distinct batches, or fewer if they would take more memory than this.
inline constexpr std::size_t kPoolBatchesMax = 64;
inline constexpr std::size_t kPoolBytesMax = 16 * kMiB;

/// Kafka's controller writes at most 10,000 metadata records per request, so larger topics are created in steps.
inline constexpr std::int32_t kPartitionsPerRequestMax = 5000;
/// Batches that were acknowledged but not yet consumed, when end-to-end latency is measured. Each takes 64 bytes.
inline constexpr std::size_t kUnmatchedBatchesMax = 4'000'000;

}  // namespace braid::bench

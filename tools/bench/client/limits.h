#pragma once

#include <cstddef>
#include <cstdint>

#include "broker/client/limits.h"
#include "tools/bench/host/units.h"

namespace braid::bench {

using client::kFetchBytes;
using client::kFetchWaitMs;
using client::kInboxBytes;
using client::kLoginTimeoutMs;
using client::kPartitionFetchBytes;
using client::kRequestTimeoutMs;
using client::kResponseBytesMax;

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

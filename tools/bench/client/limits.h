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

/// A broker recognises a resent batch only among a producer's last five.
inline constexpr std::size_t kIdempotentInFlightMax = 5;
/// This keeps the site's batches below the default max.message.bytes.
inline constexpr std::size_t kSiteBatchRecordsMax = 900;
/// The site's unacknowledged records, of about 32 bytes each. Later ones keep their due times, but are not queued yet.
inline constexpr std::size_t kSiteArrivalsMax = 4'000'000;
/// The site keeps a histogram of 19 KB for each second of a phase.
inline constexpr double kSitePhaseSecondsMax = 3600;

}  // namespace braid::bench

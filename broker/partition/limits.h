#pragma once

#include <chrono>
#include <cstddef>

namespace braid::broker {

/// A fetch copies at most about this much from memory on its connection's loop. More would delay the loop's other
/// connections, and goes to a worker.
inline constexpr std::size_t kFetchOnLoopBytesMax = std::size_t{2} << 20;

/// The lane copies this much itself, in a microsecond. Waking another thread to do it would cost the lane more.
inline constexpr std::size_t kFetchOnLaneBytesMax = std::size_t{8} << 10;

/// Mapped bytes count against fetch.memory.bytes divided by this, which covers their views and page tables.
inline constexpr std::size_t kMappedBytesPerMemoryByte = 16;

/// The next response is prefetched after one with at least this many mapped bytes, and kept for this long.
inline constexpr std::size_t kFetchPrefetchAfterBytes = std::size_t{128} << 10;
inline constexpr std::chrono::seconds kFetchPrefetchLifetime{2};

/// Files that are mapped at a time. Reads of further ones replace an unused mapping, or copy.
inline constexpr std::size_t kMappingsMax = 1024;
inline constexpr std::chrono::milliseconds kMappingSweepInterval{250};

/// In a fetch session, a response is cut to this size unless min_bytes or one partition's limit is larger. Larger
/// responses are slower, because they leave the CPU caches before they are sent, and socket buffers hold no more
/// anyway.
inline constexpr std::size_t kFetchResponseBytesPreferred = std::size_t{8} << 20;

/// Lagging partitions share such a response in portions of at least this size.
inline constexpr std::size_t kFetchPortionBytesMin = std::size_t{64} << 10;

/// A round of a fetch plans this much beyond the response's limit, so that a rough estimate rarely costs another round.
inline constexpr std::size_t kFetchRoundSlackBytes = std::size_t{64} << 10;

/// A fetch that has records but no memory for them queues this long even if its max_wait_ms is shorter.
inline constexpr std::chrono::milliseconds kFetchMemoryWaitMin{500};

/// The memory that such a fetch queues for. It covers a first batch of the default maximum size, so that a long queue
/// that is released at once does not overshoot fetch.memory.bytes.
inline constexpr std::size_t kFetchQueuedShareBytes = std::size_t{1} << 20;

/// A response has at most about this much of one partition's remote records, because a loop copies them in one turn.
inline constexpr std::size_t kRemoteCopyBytesMax = std::size_t{4} << 20;

/// The sizes of one round of a scan, after which it checks its deadline, and of one read.
inline constexpr std::size_t kScanRoundBytesMax = 8 << 20;
inline constexpr std::size_t kScanReadBytes = 1 << 20;
/// A search waits this long for one read from the object store.
inline constexpr std::chrono::seconds kScanRemoteWait{10};

/// Restoring producers reads about this much at a time, shared among at most this many partitions.
inline constexpr std::size_t kRestoreRoundBytes = std::size_t{8} << 20;
inline constexpr std::size_t kRestorePartitionsMax = 4096;

/// A replica can undo this many uncommitted batches of producers in memory, at about 250 bytes each. A truncation that
/// goes further back rebuilds the producer state from the log.
inline constexpr std::size_t kReversibleBatchesMax = 4096;

}  // namespace braid::broker

#pragma once

#include <chrono>
#include <cstddef>

namespace braid::broker {

/// One request reads at most this much, unless a single block is larger. Ten threads then have 40 MiB in flight, which
/// sustains 1 GB/s at a latency of 40 ms.
inline constexpr std::size_t kRemoteRequestBytesMax = std::size_t{4} << 20;
/// A read-ahead window is divided into about this many requests, each of at least this size.
inline constexpr std::size_t kRemoteRequestsPerWindow = 4;
inline constexpr std::size_t kRemoteAheadRequestBytesMin = std::size_t{1} << 20;
/// Read-ahead takes at most this many steps at once, which bounds it for small objects.
inline constexpr std::size_t kRemoteAheadStepsMax = 64;
/// Read-ahead opens this many objects beyond the last one whose index is known.
inline constexpr std::size_t kRemoteAheadObjectsMax = 4;
/// A walk of the manifest keeps this many entries, so that a sequential reader rarely needs another walk.
inline constexpr std::size_t kRemoteListedObjectsMax = 32;

/// The cache of indexes and search results, and what an entry is assumed to take until it is loaded.
inline constexpr std::size_t kRemoteIndexCacheBytes = std::size_t{16} << 20;
inline constexpr std::size_t kRemoteIndexBytesExpected = std::size_t{16} << 10;
/// What a cache entry takes besides its content.
inline constexpr std::size_t kRemoteEntryBytes = 512;

/// What nobody has read to its end is not evicted for this long, so that many readers cannot starve each other.
inline constexpr std::chrono::seconds kRemoteProtectionTime{2};
/// Read-ahead waits longer, because what it evicts is usually needed sooner than what it loads.
inline constexpr std::chrono::seconds kRemoteAheadProtectionTime{10};
/// Entries that are unused for this long are freed.
inline constexpr std::chrono::seconds kRemoteIdleTime{30};
/// The same for an entry whose reader has not come back for it yet. It is twice the default of max.poll.interval.ms.
inline constexpr std::chrono::seconds kRemoteAwaitedIdleTime{600};

/// A request waits for overdue remote records for half the time that its reader was away, but no longer than this.
inline constexpr std::chrono::seconds kRemoteOverdueWaitMax{3};
/// The positions of pending reads that are remembered.
inline constexpr std::size_t kRemotePendingReadsMax = 16'384;

/// Loads that may wait for a thread or for memory. Further readers are told to ask again.
inline constexpr std::size_t kRemoteQueuedLoadsMax = 16'384;
/// The readers of a queued load are asked to renew it after the first time, and it is dropped after the second.
inline constexpr std::chrono::seconds kRemoteRenewalTime{2};
inline constexpr std::chrono::seconds kRemoteAbandonTime{5};
/// The interval of the housekeeping while loads are queued or have failed.
inline constexpr std::chrono::milliseconds kRemoteTickInterval{250};

inline constexpr std::size_t kRemoteReaderThreadsMax = 256;
/// Topics whose last failure is remembered for the explorer.
inline constexpr std::size_t kRemoteFailureTopicsMax = 1024;

}  // namespace braid::broker

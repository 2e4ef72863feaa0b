#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace braid::broker {

/// The commands that one broker runs at once, and the threads of each.
inline constexpr std::size_t kRemoteJobsMax = 4;
inline constexpr std::size_t kRemoteJobThreads = 12;
/// An object is copied through memory. Few of a job's threads hold a large one, so it needs about 300 MiB at most.
inline constexpr std::uint64_t kSmallObjectBytesMax = std::uint64_t{4} << 20;
inline constexpr std::ptrdiff_t kLargeCopiesMax = 4;

/// A request waits this long for its job. A job ends if the command has not asked for it during the lease.
inline constexpr std::int64_t kRemoteJobWaitMs = 1000;
inline constexpr std::int64_t kRemoteJobLeaseMs = 15'000;
/// Bounds how long a job repeats a request to the store.
inline constexpr std::int64_t kRemoteJobRetryMsMax = std::int64_t{7} * 24 * 60 * 60 * 1000;

/// Bounds a listing of clusters, or of the copied objects of one partition.
inline constexpr std::size_t kRemoteJobListedKeysMax = std::size_t{4} << 20;
/// A command that a report suggests names this many topics, and otherwise all.
inline constexpr std::size_t kTopicsInPrintedCommandMax = 50;
/// A report has this many warnings, and as many problems. Further ones are counted.
inline constexpr std::size_t kRemoteReportLinesMax = 1000;

/// A verification waits this often, and at least this long, for the brokers to save a topic in the catalog.
inline constexpr int kCatalogPollsMax = 50;
inline constexpr std::int64_t kCatalogPollMs = 100;
/// An upload that followed the saving of a catalog can seem this much older, by another broker's clock.
inline constexpr std::int64_t kUnsavedUploadClockSkewMs = 60'000;
/// An adoption looks for the last record of a log below this many transaction markers.
inline constexpr std::int64_t kTrailingMarkersMax = 4096;
/// It retries the read of that record for about 30 s, since relocation or retention can move or delete it. A deleted
/// record is unreadable at once, but the log start only passes it after an fsync.
inline constexpr int kLogSampleAttemptsMax = 1500;
inline constexpr std::chrono::milliseconds kLogSampleRetryDelay{20};

}  // namespace braid::broker

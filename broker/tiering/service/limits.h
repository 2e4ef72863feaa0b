#pragma once

#include <cstddef>
#include <cstdint>

namespace braid::broker {

/// Partitions are checked this often, or less often if there are so many that idle ones would cost noticeable time.
inline constexpr std::int64_t kTieringTickMs = 1000;
inline constexpr std::int64_t kScannedPartitionsPerMs = 2;
/// The metadata history is bounded by a count of appends, so a broker commits its uploads together, in as few
/// decisions as they fit into.
inline constexpr std::int64_t kTieringCommitIntervalMsMax = 10'000;
/// A decision must fit into a quarter of the smallest log file, and far below etcd's request limit.
inline constexpr std::size_t kTieringCommitBytesMax = std::size_t{192} << 10;

/// The offsets of groups are saved at the shortest remote.upload.ms, but at least this often if they change.
inline constexpr std::int64_t kOffsetsSaveIntervalMsMax = 300'000;

/// Bounds each of the two keys for the number of threads.
inline constexpr std::int64_t kTieringThreadsMax = 256;

/// A write that timed out may still arrive. An ended generation is therefore listed again after this many times
/// remote.log.manager.task.interval.ms, and forgotten only if it is empty then.
inline constexpr std::int64_t kPurgeConfirmationIntervals = 10;
inline constexpr std::size_t kGenerationsPerPurgeCommit = 64;
/// Reports of suspect manifests and of late objects that wait for a commit. Further ones are dropped.
inline constexpr std::size_t kTieringReportsMax = 4096;

/// An upload is given up after this many transient errors of one request, if the store serves other requests.
inline constexpr int kUploadRequestAttempts = 3;
/// The checkpoints of one section that wait for uploads. A further one replaces the newest.
inline constexpr std::size_t kWaitingCheckpointsMax = 12;
/// How long another broker may take to report the ends of its partitions.
inline constexpr std::int64_t kLogEndsTimeoutMs = 5000;
/// The catalog names this many topics that are not tiered, and counts the rest.
inline constexpr std::size_t kUntieredNamesMax = 10'000;

/// An IsolatingStore remembers this many objects whose reads have failed.
inline constexpr std::size_t kFailingObjectsMax = 100'000;

}  // namespace braid::broker

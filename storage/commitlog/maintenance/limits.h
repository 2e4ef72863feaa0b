#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

/// The bounds on zeroing and reusing the CommitLog's blocks. See docs/internals/decisions/preallocation.md.
namespace braid::storage {

/// The size of one write of zeros. The minimum is the largest single operation of a cloud volume, and the maximum is
/// what one gathering write takes.
inline constexpr std::int64_t kZeroWriteBytesMin = std::int64_t{256} << 10;
inline constexpr std::int64_t kZeroWriteBytesMax = std::int64_t{4} << 20;

/// Zeroing goes on while less than this is zeroed ahead. At the highest rate that a cloud volume can write twice, it
/// lasts for over 100 ms, and it is all that is wasted when the workload changes.
inline constexpr std::int64_t kZeroedLeadBytesMax = std::int64_t{8} << 20;

/// Zeroing may take this share of the time. Zeros wait behind all other I/O, so they need more on a busy disk.
inline constexpr double kZeroingTimeShareMax = 0.25;

/// The load is judged this often, which bounds how long a bulk write is written twice.
inline constexpr std::chrono::milliseconds kLoadWindow{50};

/// While blocks are zeroed, a gap for a few commits measures what unwritten blocks cost. The first gap comes early, and
/// the later ones stay below the 99.9th percentile.
inline constexpr std::int64_t kGapCommits = 8;
inline constexpr std::int64_t kCommitsBeforeFirstGap = 1024;
inline constexpr std::int64_t kCommitsBetweenGaps = 16384;

/// While blocks are not zeroed, a trial piece measures what zeroing and zeroed blocks cost. The interval doubles each
/// time that zeroing has to stop. Before the maximum, a trial also waits until it adds at most 2 % to the bytes.
inline constexpr std::int64_t kCommitsBetweenTrialsMin = 256;
inline constexpr std::int64_t kCommitsBetweenTrialsMax = 4096;
inline constexpr std::int64_t kLogBytesPerTrialByte = 50;

/// Beyond the first, one freed file is kept for so many live ones, so that the pool shrinks with the log. A file
/// counts if a quarter of it is live, because the others may be sparse.
inline constexpr std::size_t kLiveFilesPerPooledFile = 8;
/// Such a file is kept only if this share of the disk is free then. The cleaner starts to reclaim space at a fifth.
inline constexpr double kFreeShareForPoolMin = 0.3;

/// The log takes the space of a released reserve in pieces of this, which leaves the rest to the cleaner.
inline constexpr std::int64_t kFullDiskPieceBytes = std::int64_t{64} << 10;

/// Dead files wait until they take this many times the space of the snapshot that frees them. The files that a snapshot
/// fills are dead at once, so with a smaller factor each snapshot could cause the next.
inline constexpr std::int64_t kDeadBytesPerSnapshotByte = 2;
/// On a full disk it is enough that they exceed the snapshot by one part in this many.
inline constexpr std::int64_t kSnapshotBytesPerGainedByte = 16;
/// Sparse files take almost no space, so they are also freed when this many more of them wait.
inline constexpr std::int64_t kWaitingDeadFilesMax = 64;
/// One task measures this many files, in a few milliseconds.
inline constexpr std::size_t kFilesMeasuredAtOnceMax = 256;

}  // namespace braid::storage

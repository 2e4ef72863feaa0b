#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace braid::broker {

/// How often an online directory is checked for still being at its path, and an offline one for having returned.
inline constexpr std::chrono::milliseconds kDirectoryCheckInterval{500};

/// Recovery is expensive on a sick disk, so the pause after each failed attempt doubles up to this.
inline constexpr std::chrono::milliseconds kDirectoryRetryIntervalMax{60'000};

/// A store that has failed keeps its buffers until the process exits, because readers may still refer to them.
inline constexpr std::size_t kDirectoryOpeningsMax = 8;

/// Linux follows as many in one path.
inline constexpr int kSymbolicLinksMax = 40;

/// A move reads and appends so much in one job of the lane.
inline constexpr std::size_t kMoveStepBytes = std::size_t{1} << 20;

/// The leader epoch of a partition that is created anew is at least this, also with a clock that is not set.
inline constexpr std::int32_t kEpochAfterLossMin = 1 << 20;

/// A longer copy of a partition is preferred if it has this many of the recorded copy's last offsets. The rest is
/// compared while the partition is served.
inline constexpr std::int64_t kContestOffsets = 1000;
/// Startup waits this long for those comparisons. Afterwards the partitions are offline until theirs has ended.
inline constexpr std::chrono::seconds kContestStartupWait{10};
/// A file of set-aside records ends after this size, because Kafka's tools read segments only up to 2 GiB.
inline constexpr std::uint64_t kSetAsideFileBytes = std::uint64_t{1} << 30;
/// How often such files are measured for the metrics.
inline constexpr std::chrono::seconds kSetAsideMeasureInterval{5};

/// How often a long move is logged.
inline constexpr std::chrono::seconds kMoveProgressInterval{10};

/// A directory that cannot take a write of this size gets no new partitions.
inline constexpr std::size_t kPlacementProbeBytes = 4096;

/// How often a disk is checked for being full or hung.
inline constexpr std::chrono::milliseconds kDiskSampleInterval{250};

/// A disk counts as full once it has refused space for this long. Deleting files often ends a shorter refusal.
inline constexpr std::chrono::seconds kDiskFullDelay{1};
/// The sizes of trial reservations. A full disk needs the larger one, so that it does not return for a single batch.
inline constexpr std::size_t kDiskProbeBytes = std::size_t{4} << 10;
inline constexpr std::size_t kDiskRecoveryProbeBytes = std::size_t{1} << 20;

/// A system call may exceed disk.stall.timeout.ms by the time that its bytes take at 2 MB/s, and by this multiple of
/// the recent fsync time. No call may take more than kStallTimeoutsMax times the timeout.
inline constexpr std::int64_t kSlowDiskBytesPerMs = 2000;
inline constexpr int kSlowSyncFactor = 4;
inline constexpr int kStallTimeoutsMax = 10;

/// A disk counts as healthy again this long after a fault. The time doubles with each fault that follows another within
/// kDiskAlarmMemory.
inline constexpr std::chrono::seconds kDiskAlarmHoldMin{1};
inline constexpr std::chrono::seconds kDiskAlarmHoldMax{60};
inline constexpr std::chrono::minutes kDiskAlarmMemory{5};

}  // namespace braid::broker

#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace braid::storage {

/// How often the cleaner checks whether a round is due. Shorter configured intervals shorten it down to the minimum.
inline constexpr std::int64_t kCleanerTickMs = 1000;
inline constexpr std::int64_t kCleanerTickMsMin = 50;

/// With many partitions a round takes a second. The jobs then get this many times as long, up to the maximum.
inline constexpr std::int64_t kJobTimePerRoundTime = 3;
inline constexpr std::int64_t kJobTimeMsMax = 5000;
/// Moves for space or erasure must keep their pace beside many compacted topics, which always have work.
inline constexpr int kRequiredMoveStepsPerTurn = 3;

/// The cleaner polls for an fsync or for space in the log at this interval, for a minute at most.
inline constexpr std::int64_t kCleanerPollMs = 2;
inline constexpr int kCleanerPollsMax = 30'000;

/// Partitions that one job on the lane surveys or changes: well below a millisecond.
inline constexpr std::size_t kCleanedPerLaneJob = 128;

/// A survey grows by this many partitions at a time.
inline constexpr std::size_t kSurveyedPerAllocation = 8192;
/// While a routine round can find no work, the pause before it counts once for each this many partitions, which keeps
/// such rounds below 1 % of a core.
inline constexpr std::int64_t kPartitionsPerBackoff = 16'384;
/// Deletions, finished work and scattered records wait for a survey by at most a millisecond for each this many
/// partitions.
inline constexpr std::int64_t kSurveyedPartitionsPerMs = 4;

/// Records that expire within this time are not worth a copy, even if they are scattered or keep second copies.
inline constexpr std::int64_t kExpiresShortlyMs = std::int64_t{10} * 60 * 1000;
/// With the active file, the disk holds at most 1.5 times the live bytes plus three files. Second copies get a smaller
/// share, because relocation makes no more of them beyond it.
inline constexpr std::int64_t kLiveBytesPerDeadByte = 2;
inline constexpr std::int64_t kLiveBytesPerDuplicateByte = 3;
/// Above this many files that are mostly holes, the oldest are emptied, until the second number is left.
inline constexpr std::size_t kSparseFilesMax = 64;
inline constexpr std::size_t kSparseFilesKept = 16;

/// A survey lists at least this many of the files that the planner wants to examine, whatever the number of partitions.
inline constexpr std::size_t kListedFilesMin = 4;

/// Size of the cleaner's reads. The first of a scan is small because many scans need only a batch or two.
inline constexpr std::size_t kCleanerReadBytesMin = std::size_t{4} << 10;
inline constexpr std::size_t kCleanerReadBytesMax = std::size_t{1} << 20;
/// One read for many partitions takes about this much.
inline constexpr std::size_t kJointReadBytesMax = std::size_t{16} << 20;

/// Finding the sizes of cut files reads their indexes. That can wait, so it averages 512 KiB/s in bursts of 32 MiB,
/// which keeps the first minute after a restart cheap. Retention itself has no such allowance.
inline constexpr std::int64_t kMeasuringBytesPerMs = 512;
inline constexpr std::int64_t kMeasuringBytesMax = std::int64_t{32} << 20;

/// In each interval, retention logs one line for each of this many topics, and names this many partitions in it.
inline constexpr std::int64_t kDeletionLogIntervalMs = 60'000;
inline constexpr std::size_t kLoggedTopicsPerIntervalMax = 32;
inline constexpr std::size_t kLoggedPartitionsMax = 8;

/// Segments that roll by time are shared out among a directory's partitions, within these bounds for each. A catalog
/// entry lists all segments of its partition, so entries for all partitions take about 2.5 MB, and one at most 20 kB.
inline constexpr std::int64_t kTimedSegmentsPerDirectory = 32'768;
inline constexpr std::int64_t kTimedSegmentsMin = 8;
inline constexpr std::int64_t kTimedSegmentsMax = 256;
/// Records that were deleted before a restart are not erased in its first minute, unless segment.ms is shorter.
inline constexpr std::int64_t kShrinkingStartDelayMs = 61'000;

/// Compaction and relocation work in steps of at most this time, including the pause that the throttle requires.
/// Retention and the other job get their turn in between.
inline constexpr std::int64_t kCleanerStepMs = 500;

/// The jobs that write segments commit after each step, and a step ends after this many partitions.
inline constexpr std::size_t kPartitionsPerCommit = 2048;
/// A sweep of the log holds this much for each of its partitions, within one and a half times the memory of a range of
/// compaction, and takes no more partitions than get half of it. It writes the fullest partitions first, so the average
/// copy is about twice as large.
inline constexpr std::int64_t kHeldBytesPerPartition = std::int64_t{48} << 10;
/// That memory is allocated in pieces of this size, which does not fragment it.
inline constexpr std::size_t kHeldPieceBytes = std::size_t{8} << 10;
/// More partitions take several sweeps, because smaller copies would cost more than reading the log again.
inline constexpr std::size_t kSweptPartitionsMax = 4096;
/// A plan includes no further files once it has this much to move, so that it is soon based on a new survey.
inline constexpr std::int64_t kRelocatedBytesPerRound = std::int64_t{2} << 30;

/// The least memory for keys, whatever is configured: each pass rewrites the partition.
inline constexpr std::int64_t kCompactionKeyBytesMin = std::int64_t{64} << 10;

/// A range of compaction is at most this share of the disk, so that it fits into the reserve, but not below the
/// minimum.
inline constexpr std::int64_t kRangesPerDisk = 128;
inline constexpr std::int64_t kRangeBytesMin = std::int64_t{1} << 20;
/// A range also ends once it has removed this many times its size, so that the space is freed.
inline constexpr std::int64_t kRemovedRangesPerCommit = 4;
/// On a full disk, compaction leaves at least this much free, and all partitions together wait this long for files to
/// be freed before they fail.
inline constexpr std::int64_t kCompactionSparedBytesMin = std::int64_t{256} << 10;
inline constexpr std::int64_t kCompactionSpaceWaitMs = 5000;

/// While the disk refuses writes, a partition is compacted from this dirty ratio on.
inline constexpr double kFullDiskDirtyRatio = 0.01;

/// After this long without a refusal a disk accepts records again, and after this long without a plan relocation has
/// ended. The broker tries a reservation four times a second, and freeing a file takes a round or two.
inline constexpr std::int64_t kReclaimingPauseMs = 3000;
/// An unchanged shortfall is logged again at this interval.
inline constexpr std::int64_t kShortfallLogIntervalMs = 60'000;

/// Retention is checked before its interval has passed once one part in this many of the free space has been written.
inline constexpr std::int64_t kRetentionChecksPerFreeSpace = 4;

/// Holes are punched into a segment or a CommitLog file only for at least this many newly deleted bytes. Each attempt
/// reads the headers of a CommitLog file, so even on a full disk that is punched at most this often.
inline constexpr std::int64_t kPunchedSegmentBytesMin = std::int64_t{16} << 10;
inline constexpr std::int64_t kPunchedLogBytesMin = std::int64_t{256} << 10;
inline constexpr std::int64_t kPunchesPerLogFileMax = 32;

/// An open transaction keeps retention from deleting at most this much of its partition.
inline constexpr std::int64_t kHeldByTransactionBytesMax = std::int64_t{16} << 20;

/// A smaller partition counts as quiet. It may never get files of its own, so no inodes are set aside for it.
inline constexpr std::int64_t kGrowingPartitionBytesMin = std::int64_t{32} << 10;

/// Above this disk usage the cleaner relocates sooner and ignores its throttle.
inline constexpr std::uint64_t kEagerDiskPercent = 80;

/// What the CommitLog needs to record a relocation and to free a file.
inline constexpr std::int64_t kRelocationSlackBytes = std::int64_t{2} << 20;

/// The active CommitLog file is rolled early only to free at least this much: on a nearly full disk, and otherwise.
inline constexpr std::int64_t kUrgentRollBytesMin = std::int64_t{1} << 20;
inline constexpr std::int64_t kIdleRollBytesMin = std::int64_t{16} << 20;
/// On a disk with enough space, a file is given up early only if it has this many dead bytes for each live one,
/// or the second number for each byte of a quiet partition.
inline constexpr std::int64_t kDeadBytesPerLiveByte = 100;
inline constexpr std::int64_t kDeletedBytesPerQuietByte = 4;

/// The planner looks at the partitions of an unchanged file again after this share of its age, or after an hour.
inline constexpr std::int64_t kFileAgesPerVerdict = 16;
inline constexpr std::int64_t kVerdictMsMax = std::int64_t{60} * 60 * 1000;

/// Erasure begins early enough to copy at this rate, which a busy cloud volume has to spare, plus the rounds that
/// rolling, rewriting and freeing take. Within the last constant of a deadline, the cleaner runs a round every tick.
inline constexpr double kErasedBytesPerSecond = 8 << 20;
inline constexpr std::int64_t kErasureMarginMs = 5000;
inline constexpr std::int64_t kErasureFollowUpMs = 10'000;
/// However small segment.ms is, erasure rolls the log only once in half a retention check, within these bounds.
inline constexpr std::int64_t kErasurePauseMsMin = 500;
inline constexpr std::int64_t kErasurePauseMsMax = 60'000;
/// The internal topics are rewritten more often only if the log grows by this many times their size in between.
inline constexpr std::int64_t kAppendedBytesPerRewrittenByte = 8;
/// The log is not rolled by time for a topic whose retention would then keep more files than this.
inline constexpr std::int64_t kFilesRolledByTimeMax = 2048;
/// Kafka's default, for the records of a removed partition whose topic was never seen in this directory.
inline constexpr std::int64_t kUnknownSegmentMs = std::int64_t{7} * 24 * 60 * 60 * 1000;

/// Timestamps up to this far in the future are ordinary clock skew and are taken as they are.
inline constexpr std::int64_t kClockSkewMs = 10'000;
/// Arrival times per partition, at 16 bytes each. Over a history of a week, records seem at most a fifth too young.
inline constexpr std::size_t kArrivalMarksMax = 128;

}  // namespace braid::storage

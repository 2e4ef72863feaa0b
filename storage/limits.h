#pragma once

#include <cstddef>
#include <cstdint>

/// Every bound of storage/ that is no configuration key, with its reason.
namespace braid::storage {

// -- storage/env

/// Path inside a data directory: PATH_MAX of Linux without the end mark; a topic's name is at most 249 of it.
inline constexpr std::size_t kPathBytesMax = 4095;

/// Pieces that one gathering write hands to the kernel (it takes 1,024); a group of tail slabs has fewer, and the list
/// lives on the stack.
inline constexpr std::size_t kGatherPiecesMax = 64;

/// System calls that are interrupted one after the other without a byte of progress; more is no longer a coincidence.
inline constexpr std::size_t kInterruptionsMax = 100;

/// Unsynced writes of 4 KiB that an in-memory file keeps apart, for tests; beyond that the older half reaches the disk
/// by itself, as it does on a real machine.
inline constexpr std::size_t kUnsyncedWritesMax = 65536;

/// Largest file of the in-memory file system: the table of its pages stays below 16 MiB.
inline constexpr std::uint64_t kMemoryFileBytesMax = std::uint64_t{64} * 1024 * 1024 * 1024;

/// Pages of removed files that the in-memory file system remembers, to show them again where a real one might.
inline constexpr std::size_t kFreedPagesMax = 16;

/// What is read ahead at once: some hundred microseconds of a fast disk, which whoever closes the file may wait for.
inline constexpr std::uint64_t kFetchPieceBytes = std::uint64_t{1} << 20;
/// Parts of files that wait to be read ahead: one for each request where several crowds of readers take turns, for
/// kReadAheadBytesMax each. Together 24 KiB.
inline constexpr std::size_t kFetchPartsMax = 1024;

// -- storage

/// How often the lane looks at its store though nothing happens: a mark on an idle log comes at most this much late,
/// and an idle process is woken four times a second.
inline constexpr std::int64_t kMaintenanceTickMs = 250;

// -- storage/commitlog

/// Units that one write-out of a consume queue takes: the lane copies at most 640 KiB of runs in one turn (some 100
/// us), and a write is up to 320 KiB, long enough to hide its system calls.
inline constexpr std::int64_t kQueueWriteUnitsMax = 16384;

/// Runs that a consume queue keeps in memory: it starts with one (40 bytes; of 10,000 partitions most have a batch now
/// and then). The upper bound, 640 MiB, is never met: the store writes out long before.
inline constexpr std::uint32_t kQueueRunsMin = 1;
inline constexpr std::uint32_t kQueueRunsMax = std::uint32_t{1} << 24;

/// Units on their way into a queue file, and a buffer of filler: ten pages of 200 units, so that a batch of a busy
/// queue takes few system calls.
inline constexpr std::size_t kQueueBufferBytes = 40'000;

/// Files of consume queues that are open at a time, of 10,000 and more: with the log's own and the sockets' it stays
/// far below the 1,024 descriptors that a process gets without asking.
inline constexpr std::size_t kOpenQueueFilesMax = 32;

/// What one reservation of the log may ask for even where the tail is smaller: a request of socket.request.max.bytes
/// (100 MiB) and the entry headers around its batches.
inline constexpr std::int64_t kReservedBytesMax = std::int64_t{128} << 20;

/// Prepared blocks that only deletes, commits, markers and the store's own entries may use.
inline constexpr std::int64_t kEssentialBytes = std::int64_t{1} << 20;

/// Blocks are prepared in pieces of this, so that one piece delays no other chore for long.
inline constexpr std::int64_t kPreparedPieceBytes = std::int64_t{1} << 20;

/// The memory that zeros are written from, as often as needed: it stays in the processor's cache.
inline constexpr std::size_t kZerosBytes = std::size_t{64} << 10;

/// Space for the log is taken in pieces of this at most: one change of the file system's metadata each, and a part of
/// the disk's last 16 MiB can still be had in pieces of kPreparedPieceBytes.
inline constexpr std::int64_t kAllocatedPieceBytesMax = std::int64_t{16} << 20;

/// Blocks prepared ahead of the log's end: as many as were lately appended, within these. A quiet broker stays small,
/// and a busy one writes for some 30 ms while the next are prepared.
inline constexpr std::int64_t kPreparedBytesMin = std::int64_t{2} << 20;
inline constexpr std::int64_t kPreparedBytesMax = std::int64_t{64} << 20;

/// A slab of the tail: large enough that the chain's mutex is rare, small enough that a quiet broker stays small.
inline constexpr std::int64_t kSlabBytes = std::int64_t{1} << 20;

/// Freed log files that are kept for reuse. Retention frees them in bursts: at 25 MiB/s, this many of 1 GiB are written
/// between two of its checks.
inline constexpr std::size_t kPooledFilesMax = 8;

/// What a scan of the log reads at once, at first and when it goes on: long enough to run at the disk's bandwidth
/// though nothing is read ahead, and a look at the last block takes no more than it needs.
inline constexpr std::size_t kScanWindowBytesMin = 64 * 1024;
inline constexpr std::size_t kScanWindowBytesMax = 4 * 1024 * 1024;

/// A larger checkpoint is damaged: a million partitions with full queues in memory stay below.
inline constexpr std::uint64_t kCheckpointBytesMax = std::uint64_t{4} << 30;

/// Findings that a recovery lists; more are counted. A log that is damaged all over makes no readable report anyway.
inline constexpr std::size_t kRecoveryFindingsMax = 1000;

/// Readers who take all of the log have the disk fetch this much of it ahead of them at most: the next MiB of each of
/// 128 partitions and the one behind. It lies in the page cache until they come, and must not take the place of much
/// else.
inline constexpr std::int64_t kReadAheadBytesMax = std::int64_t{256} << 20;

/// So many bytes are fetched ahead for each that is read: more than one, to get ahead at all, and few, since a wrong
/// guess costs as much.
inline constexpr std::int64_t kReadAheadFactor = 2;

/// Log files that are open for reading.
inline constexpr std::size_t kOpenLogFilesMax = 16;

/// A queue with more than this in memory is full and written to its files: some 100 batches, so that the write is worth
/// its calls. Below it its units go into the checkpoint, 10,000 queues 40 MiB at most.
inline constexpr std::size_t kQueueMemoryBytes = 4096;

/// Full queues are written out in rounds, when so much was added to all queues together: each write-out commits the
/// file system's journal, which holds up the log's fsync for some milliseconds. 200,000 batches, 8 % of a loaded
/// broker's memory.
inline constexpr std::size_t kQueueRoundBytes = std::size_t{8} << 20;

/// Queues that are not full wait in memory until together they take this many times the tail: seven million batches.
/// Beyond that, the longer ones are written too.
inline constexpr std::size_t kQueueMemoryPerTailByte = 4;

/// The same two thresholds in bytes of queue files. A batch takes 40 bytes in memory but 20 bytes per record on disk,
/// so batches of many small records reach these first. One write-out is at most kQueueRoundFileBytes, which bounds how
/// long it delays other tasks and a shutdown.
inline constexpr std::int64_t kQueueFileBacklogBytes = std::int64_t{64} << 10;
inline constexpr std::int64_t kQueueRoundFileBytes = std::int64_t{32} << 20;

/// Memory that queues may gain while a write-out is stuck, about three million batches. Beyond it producers wait.
inline constexpr std::size_t kQueueBacklogBytesMax = std::size_t{128} << 20;

/// Size of the reserve file. The maximum holds the deletions and the snapshot of tens of thousands of partitions; a log
/// that would get less than the minimum has no reserve file.
inline constexpr std::int64_t kSpaceReserveBytesMin = std::int64_t{1} << 20;
inline constexpr std::int64_t kSpaceReserveBytesMax = std::int64_t{16} << 20;

/// Queues in one write-out, removed queues in one go, so that the chores behind them are not held up for long.
inline constexpr std::size_t kQueuesWrittenAtOnceMax = 1024;
inline constexpr std::size_t kQueuesRemovedAtOnceMax = 100;

/// Of the log, in one step of building a damaged queue anew: some 30 ms, so that nothing else waits for long.
inline constexpr std::int64_t kQueueRebuildStepBytes = std::int64_t{16} << 20;

/// Queues that an open looks into before it serves, the oldest ones first: a small broker's all, and the broker's own
/// in any. It takes some milliseconds from the page cache, and 30 from a disk.
inline constexpr std::size_t kQueuesCheckedAtOpenMax = 128;

/// Queues that maintenance looks into in one step, after an open: some 20 ms.
inline constexpr std::size_t kQueuesCheckedAtOnceMax = 1024;

/// A checkpoint is taken after so many bytes at the latest: what a recovery then scans takes about half a second.
inline constexpr std::int64_t kCheckpointIntervalBytes = std::int64_t{256} << 20;

/// The lane encodes this much of a checkpoint at a time, in a few milliseconds.
inline constexpr std::size_t kCheckpointPieceBytes = std::size_t{1} << 20;

/// The CommitLog takes small checkpoints sooner: after this many bytes, if they add at most 3 % to what is written.
inline constexpr std::int64_t kEarlyCheckpointBytesMin = std::int64_t{32} << 20;
inline constexpr std::int64_t kLogBytesPerCheckpointByte = 32;

/// Partition records in one piece of a snapshot end with the one that reaches this: the lane makes a piece in some 100
/// us, and one has room in what is kept back.
inline constexpr std::int64_t kSnapshotPieceBytes = std::int64_t{128} << 10;

/// After a full disk, maintenance tries again so much later, or at once when it has removed something itself.
inline constexpr std::int64_t kDiskFullRetryMs = 1000;

/// What a snapshot would take is looked at again when the log has grown by so much, or the partitions by so many: a
/// look at 10,000 takes some 100 us. With more partitions, both grow in proportion.
inline constexpr std::int64_t kSnapshotMeasuredBytes = std::int64_t{16} << 20;
inline constexpr std::size_t kSnapshotMeasuredPartitions = 1000;

/// A log that is idle for so long gets a sync mark, which proves that what comes before it was synced.
inline constexpr std::int64_t kSyncMarkIdleMs = 1000;

}  // namespace braid::storage

#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace braid::storage {

/// A broker whose descriptor limit is above the usual default gives a fraction of the excess to queue files that are
/// being read, in addition to kOpenQueueFilesMax. The maximum covers 10,000 partitions, and takes about 5 MiB when
/// used.
inline constexpr std::int64_t kSmallDescriptorLimit = 1024;
inline constexpr std::int64_t kExtraQueueFilesMax = 16'384;

/// Units that one system call reads, 60 KB on the stack: 1 MiB of records of 350 bytes or more.
inline constexpr std::int64_t kUnitsReadAtOnceMax = 3000;
/// A lookup reads this many units more than it expects to need, to reach the end of its last batch.
inline constexpr std::int64_t kUnitsReadExtra = 128;
/// The record size that a lookup assumes until it has seen some units. A wrong guess reads 4 % of the data in vain.
inline constexpr std::int64_t kAssumedRecordBytes = 512;

/// This much filler, or units of deleted records, is never worth avoiding: 10 MB for 1,000 partitions.
inline constexpr std::int64_t kUnusedUnitsTolerated = 512;
/// Units wait in memory rather than behind filler until those of a shard take this many write-out rounds: 32 MiB, or
/// 800,000 batches. Every checkpoint contains them.
inline constexpr std::size_t kDeferredQueueRoundsMax = 4;

/// Compact entries that one system call reads, 16 KiB on the stack.
inline constexpr std::int64_t kCompactWindowEntries = 512;
/// A search of a compact file interpolates this often and then bisects, which bounds the cost of uneven batches.
inline constexpr int kCompactInterpolationsMax = 3;
/// Offsets in one write to a compact queue. It touches at most nine files.
inline constexpr std::int64_t kCompactWriteOffsetsMax = 9'600'000;

/// A conversion counts the read of one entry at a known position as this much of a sequential read of the log.
inline constexpr std::int64_t kQueueSeekBytes = std::int64_t{32} << 10;

/// Short queues are copied to files once users' topics have been idle for this long, which the pauses of a running
/// producer rarely reach.
inline constexpr std::chrono::seconds kQueueCopyIdleTime{2};
/// Copies in one task. A write that ends the idle time shares the disk with at most these.
inline constexpr std::size_t kQueuesCopiedAtOnceMax = 16;
/// Copies need a quarter of the disk to be free, or this much. The cleaner starts to reclaim space at a fifth.
inline constexpr std::uint64_t kQueueCopyFreeBytesMax = std::uint64_t{1} << 30;
/// While they lack that space, it is measured this often.
inline constexpr std::chrono::seconds kQueueCopySpacePollTime{5};
/// A copy and its directory take at least two blocks. One for each so many bytes of the volume is a 64th of it.
inline constexpr std::uint64_t kVolumeBytesPerQueueCopy = std::uint64_t{512} << 10;

}  // namespace braid::storage

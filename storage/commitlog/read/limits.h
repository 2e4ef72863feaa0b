#pragma once

#include <cstddef>
#include <cstdint>

namespace braid::storage {

/// A merged read spans no gap larger than this: copying more costs more than another system call.
inline constexpr std::int64_t kMergeGapBytesMax = 8 * 1024;

/// A merged read is at most this large, so that its buffer stays in the CPU cache for the CRC and the copy.
inline constexpr std::int64_t kMergedBytesMax = 256 * 1024;

/// A read spans a gap only while it stays within this percentage of its batches' bytes. The rest up to twice the bytes
/// sent is left for ConsumeQueue reads.
inline constexpr std::int64_t kMergedPercentMax = 175;

/// An entry of this size is read straight into the response: its own system call costs less than a second copy.
inline constexpr std::int64_t kUnmergedEntryBytesMin = 32 * 1024;

/// Entries that are smaller on average are copied: the kernel's cost for each piece of a gathered write would be
/// higher.
inline constexpr std::size_t kMappedEntryBytesMin = 512;

/// A mapped read has the CPU load the start of the entry that is this far ahead. The hardware finds the rest of a long
/// entry by itself, but not the next short one.
inline constexpr std::size_t kPrefetchedEntries = 4;
inline constexpr std::size_t kPrefetchedEntryBytesMax = 2048;

/// A request's list of entries is allocated for as many as its first partition suggests, up to this.
inline constexpr std::size_t kReservedEntriesMax = 16 * 1024;

/// Fewer partitions gain little from being read at the same place in the log.
inline constexpr std::size_t kPartitionsEndingTogetherMin = 8;

/// After a dense window of the log, as much again is read ahead, up to this.
inline constexpr std::int64_t kWindowReadAheadBytesMax = std::int64_t{32} << 20;

/// A sparse reader has at most this many disk reads started ahead of it. They keep a local disk busy, and delay its own
/// reads on a cloud volume by about 40 ms.
inline constexpr std::size_t kSparseReadsAheadMax = 128;

/// Its extents are looked up at most this far beyond its byte limit.
inline constexpr std::size_t kSparseLookAheadBytesMax = std::size_t{4} << 20;

/// After a sparse read has missed the page cache, this many reads look ahead. Successful read-ahead prevents misses, so
/// it cannot stop at the first hit.
inline constexpr int kLookAheadsAfterMiss = 64;

/// The kernel reads ahead only this far below the tail, so that it never loads blocks that are about to be written.
inline constexpr std::int64_t kReadAheadMarginBytes = std::int64_t{32} << 20;

}  // namespace braid::storage

#pragma once

#include <cstddef>
#include <cstdint>

namespace braid::storage {

/// A longer header value is not a tag. RocketMQ has this limit for all properties of a message together.
inline constexpr std::size_t kTagBytesMax = 32'767;

/// A tag queue file has 1 MiB, and is the unit of expiry.
inline constexpr std::int64_t kTagQueueFileEntries = 65'536;

/// Tag hashes are checksummed in pages of this many offsets, so a scan reads at least 160 KiB of a ConsumeQueue.
inline constexpr std::int64_t kTagPageOffsets = 8192;

/// Tag hashes that one maintenance task rewrites (5 MB of ConsumeQueue), so that other tasks get their turn.
inline constexpr std::size_t kTagsRewrittenAtOnceMax = 262'144;

/// Offset ranges that one query of an index returns. The lane plans a read for each.
inline constexpr std::size_t kCandidateRangesMax = 256;

/// Candidates this close are read together, because a separate read costs more than the records between them.
inline constexpr std::int64_t kCandidateGapOffsetsMax = 8;

/// IndexFile entries that one look-up visits, each with a read of its own. A more frequent key is found by scanning.
inline constexpr std::int64_t kKeyChainEntriesMax = 200'000;

/// IndexFiles are also rolled by time, so that retention can delete them whole. Each costs up to 20 MB of slots and a
/// read for each look-up, which limits how often and up to how many files that happens.
inline constexpr std::int64_t kIndexFileRollMsMin = std::int64_t{10} * 60 * 1000;
inline constexpr std::size_t kIndexFilesRolledByTimeMax = 256;

/// Changes are appended to an index checkpoint of at least this size, until they take half as much as it does. A
/// smaller one costs no more to replace.
inline constexpr std::uint64_t kIndexCheckpointAppendBytesMin = 4096;

/// A larger index checkpoint is treated as corrupt. A partition needs about 100 bytes.
inline constexpr std::uint64_t kIndexCheckpointBytesMax = std::uint64_t{1} << 30;

}  // namespace braid::storage

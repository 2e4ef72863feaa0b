#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace braid::broker {

/// One step of the indexer aims at this many bytes of one partition, and covers at most this many offsets.
inline constexpr std::int64_t kIndexStepBytes = 2 << 20;
inline constexpr std::int64_t kIndexStepOffsetsMax = 65'536;

/// An append only marks its partition, so it does not pay for waking the indexer. The short pause finds new records
/// still in memory.
inline constexpr std::chrono::milliseconds kIndexBusyPause{20};
inline constexpr std::chrono::milliseconds kIndexIdlePause{250};
inline constexpr std::chrono::seconds kIndexRetryPause{5};
/// Nothing announces a compaction or a converted queue, so this many unmarked partitions are checked in each idle
/// pause.
inline constexpr std::size_t kIndexRechecksPerPause = 256;
/// The marked partitions that the indexer looks at in one turn of the lane.
inline constexpr std::size_t kIndexVisitsPerTurnMax = 2048;

/// Intervals between index checkpoints under load and when idle. One may write the 20 MB of an IndexFile's slots.
inline constexpr std::chrono::seconds kIndexBusyCommitInterval{5};
inline constexpr std::chrono::seconds kIndexIdleCommitInterval{1};

/// How long a shutdown keeps indexing. The next start does the rest.
inline constexpr std::chrono::seconds kIndexShutdownMax{2};

/// A backlog of this many offsets is logged with each checkpoint.
inline constexpr std::size_t kIndexProgressOffsetsMin = 1'000'000;

/// The indexer pauses while this many tag hashes (8 bytes each) wait to be written to ConsumeQueues.
inline constexpr std::size_t kTagBacklogMax = 2 << 20;

/// A view's Fetch or a page of a search starts no new round after this time.
inline constexpr std::chrono::milliseconds kScanTimeMax{250};
/// Pages of tag hashes that one round compares.
inline constexpr std::int64_t kScanPagesMax = 4;
/// Fewer offsets are cheaper to read than to look up, which is the case of a consumer at the end of the log.
inline constexpr std::size_t kScanIndexedOffsetsMin = 16;

}  // namespace braid::broker

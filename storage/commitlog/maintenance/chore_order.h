#pragma once

#include <array>
#include <cstdint>
#include <type_traits>

/// The order of a CommitLogStore's maintenance tasks, and the conditions under which each one may run. Pure.
namespace braid::storage {

enum class ChoreKind : std::uint8_t {
  kAllocateBlocks,
  kRemoveDeadFile,
  kShrinkPool,
  kShortenRolledFile,
  kDiscardCheckpoints,
  kRemoveQueues,
  kTrimQueues,
  kRemoveQueueFormats,
  kCheckpoint,
  kSpaceReserve,
  kSliceMap,
  kConvertQueues,
  kWriteQueues,
  kCheckQueues,
  kBackfillTags,
  kRebuildQueues,
  kSliceDigests,
  kCopyQueues,
  kReleaseQueueCopies,
};

/// A set of facts about the store, one bit for each.
using ChoreFacts = std::uint32_t;

namespace chore_fact {
inline constexpr ChoreFacts kWasFull = 1U << 0;     // a task found the disk full, and none has freed space since
inline constexpr ChoreFacts kBackingOff = 1U << 1;  // that was less than kDiskFullRetryMs ago
inline constexpr ChoreFacts kLogWaitsForSpace = 1U << 2;
inline constexpr ChoreFacts kBlocksShort = 1U << 3;
inline constexpr ChoreFacts kAllocatorThread = 1U << 4;  // another thread allocates the log's blocks
inline constexpr ChoreFacts kQueuesOverloaded = 1U << 5;
inline constexpr ChoreFacts kWroteQueuesLast = 1U << 6;
inline constexpr ChoreFacts kFilesAwaitCheckpoint = 1U << 7;
inline constexpr ChoreFacts kCheckpointEncoding = 1U << 8;
inline constexpr ChoreFacts kCheckpointOverdue = 1U << 9;
inline constexpr ChoreFacts kBlocksExhausted = 1U << 10;  // deletions lack blocks, and the reserve is gone
}  // namespace chore_fact

/// A task may run if all facts of `when` hold, and none of `unless`.
struct ChoreRule {
  ChoreKind kind = {};
  ChoreFacts when = 0;
  ChoreFacts unless = 0;

  constexpr bool applies(ChoreFacts facts) const { return (facts & when) == when && (facts & unless) == 0; }
};

/// Highest priority first. Adjacent rules of one kind are alternatives that exclude each other.
inline constexpr auto kChoreOrder = [] {
  using enum ChoreKind;
  using namespace chore_fact;
  return std::to_array<ChoreRule>({
      // Deleting a large file may take long, and appends continue meanwhile. After a full disk, deletions come first.
      {.kind = kAllocateBlocks, .when = kBlocksShort, .unless = kWasFull | kAllocatorThread | kQueuesOverloaded},
      {.kind = kRemoveDeadFile},
      // A log in reused files allocates nothing, so it is another write that finds the disk full.
      {.kind = kShrinkPool, .when = kWasFull},
      {.kind = kShrinkPool, .when = kLogWaitsForSpace, .unless = kWasFull},
      {.kind = kRemoveQueues},
      {.kind = kTrimQueues},
      {.kind = kRemoveQueueFormats},
      {.kind = kReleaseQueueCopies, .when = kBackingOff},
      {.kind = kShortenRolledFile, .when = kWasFull},
      // Checkpoints only save time, but they are given up last: when an allocation has failed after all other
      // deletions.
      {.kind = kDiscardCheckpoints, .when = kBlocksExhausted | kBackingOff, .unless = kLogWaitsForSpace},
      {.kind = kDiscardCheckpoints, .when = kLogWaitsForSpace},
      // On a full disk, blocks can be allocated only when the dead files that wait for a checkpoint are gone.
      {.kind = kCheckpoint, .when = kFilesAwaitCheckpoint, .unless = kBackingOff},
      {.kind = kCheckpoint, .when = kWasFull | kCheckpointEncoding, .unless = kBackingOff | kFilesAwaitCheckpoint},
      {.kind = kAllocateBlocks, .when = kWasFull, .unless = kBackingOff | kAllocatorThread},
      {.kind = kAllocateBlocks, .unless = kWasFull | kAllocatorThread | kQueuesOverloaded},
      {.kind = kSpaceReserve, .unless = kLogWaitsForSpace},
      {.kind = kSliceMap, .unless = kBackingOff},
      // Under sustained load queue write-out may never pause, so checkpoints and conversions get turns before it.
      {.kind = kCheckpoint, .when = kCheckpointOverdue, .unless = kBackingOff},
      {.kind = kConvertQueues, .when = kWroteQueuesLast, .unless = kBackingOff | kQueuesOverloaded},
      {.kind = kWriteQueues, .unless = kBackingOff},
      {.kind = kCheckQueues},
      {.kind = kBackfillTags},
      {.kind = kCheckpoint, .unless = kBackingOff},
      {.kind = kRebuildQueues, .unless = kBackingOff},
      {.kind = kConvertQueues, .unless = kBackingOff},
      {.kind = kSliceDigests, .unless = kBackingOff},
      {.kind = kCopyQueues, .unless = kBackingOff | kLogWaitsForSpace},
  });
}();

/// Calls `make` for the kind of each rule that applies, until it returns a task. The result is empty if none does.
template <class Make>
std::invoke_result_t<Make, ChoreKind> first_chore(ChoreFacts facts, const Make& make) {
  for (const ChoreRule& rule : kChoreOrder) {
    if (!rule.applies(facts)) continue;
    if (auto chore = make(rule.kind)) return chore;
  }
  return {};
}

}  // namespace braid::storage

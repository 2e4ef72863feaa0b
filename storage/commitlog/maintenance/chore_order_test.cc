#include "storage/commitlog/maintenance/chore_order.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <optional>
#include <set>
#include <vector>

namespace braid::storage::chore_order_test {
namespace {

using enum ChoreKind;
using namespace chore_fact;
using Kinds = std::set<ChoreKind>;

/// The task that runs if exactly these kinds have work to do.
std::optional<ChoreKind> chosen(ChoreFacts facts, const Kinds& due) {
  return first_chore(facts, [&](ChoreKind kind) { return due.contains(kind) ? std::optional(kind) : std::nullopt; });
}

/// The kinds that are asked for a task, in order, if none has one.
std::vector<ChoreKind> asked(ChoreFacts facts) {
  std::vector<ChoreKind> kinds;
  first_chore(facts, [&](ChoreKind kind) {
    kinds.push_back(kind);
    return false;
  });
  return kinds;
}

/// Every combination of the facts that the table uses. A back-off implies that the disk was full.
std::vector<ChoreFacts> possible_states() {
  ChoreFacts used = 0;
  for (const ChoreRule& rule : kChoreOrder) used |= rule.when | rule.unless;
  std::vector<ChoreFacts> states;
  for (ChoreFacts facts = 0; facts <= used; ++facts)
    if ((facts & kBackingOff) == 0 || (facts & kWasFull) != 0) states.push_back(facts);
  return states;
}

TEST(ChoreOrder, TheMoreUrgentOfTwoTasksRuns) {
  struct Case {
    const char* name;
    ChoreFacts facts;
    ChoreKind first;
    ChoreKind second;
  };
  for (const auto& [name, facts, first, second] : std::vector<Case>{
           {"the log is about to run out of blocks", kBlocksShort, kAllocateBlocks, kRemoveDeadFile},
           {"the log has enough blocks", 0, kRemoveDeadFile, kAllocateBlocks},
           {"space is freed first after a full disk", kBlocksShort | kWasFull, kRemoveDeadFile, kAllocateBlocks},
           {"the pool shrinks after a full disk", kWasFull, kShrinkPool, kAllocateBlocks},
           {"the pool shrinks for a blocked log", kLogWaitsForSpace, kShrinkPool, kAllocateBlocks},
           {"the pool stays while there is space", 0, kSliceDigests, kShrinkPool},
           {"a rolled file has blocks for the log", kWasFull, kShortenRolledFile, kAllocateBlocks},
           {"checkpoints go after all else", kLogWaitsForSpace, kRemoveQueues, kDiscardCheckpoints},
           {"checkpoints go for a blocked log", kLogWaitsForSpace, kDiscardCheckpoints, kAllocateBlocks},
           {"checkpoints go for deletions", kBlocksExhausted | kWasFull | kBackingOff, kDiscardCheckpoints,
            kCheckQueues},
           {"freed space is tried first", kBlocksExhausted, kAllocateBlocks, kDiscardCheckpoints},
           {"checkpoints stay on a full disk", kWasFull | kBackingOff, kCheckQueues, kDiscardCheckpoints},
           {"dead files wait for a checkpoint", kFilesAwaitCheckpoint, kCheckpoint, kAllocateBlocks},
           {"a begun checkpoint after a full disk", kWasFull | kCheckpointEncoding, kCheckpoint, kAllocateBlocks},
           {"a begun checkpoint with space", kCheckpointEncoding, kAllocateBlocks, kCheckpoint},
           {"the log comes before the reserve", 0, kAllocateBlocks, kSpaceReserve},
           {"a blocked log keeps the reserve's space", kLogWaitsForSpace, kSliceDigests, kSpaceReserve},
           {"overloaded queues hold up appends", kBlocksShort | kQueuesOverloaded, kWriteQueues, kAllocateBlocks},
           {"allocation ends a full disk", kWasFull | kQueuesOverloaded, kAllocateBlocks, kWriteQueues},
           {"written queues make a checkpoint small", 0, kWriteQueues, kCheckpoint},
           {"recovery time stays bounded", kCheckpointOverdue, kCheckpoint, kWriteQueues},
           {"write-out comes before a conversion", 0, kWriteQueues, kConvertQueues},
           {"a conversion gets every other turn", kWroteQueuesLast, kConvertQueues, kWriteQueues},
           {"overloaded queues get every turn", kWroteQueuesLast | kQueuesOverloaded, kWriteQueues, kConvertQueues},
           {"a checkpoint includes backfilled tags", 0, kBackfillTags, kCheckpoint},
           {"a repair comes before a conversion", 0, kRebuildQueues, kConvertQueues},
       }) {
    EXPECT_EQ(chosen(facts, {first, second}), first) << name;
  }
}

TEST(ChoreOrder, DeletionsRunInEveryState) {
  for (const ChoreFacts facts : possible_states())
    for (const ChoreKind kind : {kRemoveDeadFile, kRemoveQueues, kTrimQueues, kRemoveQueueFormats})
      ASSERT_EQ(chosen(facts, {kind, kCheckpoint, kWriteQueues}), kind) << facts;
}

TEST(ChoreOrder, TasksThatTakeSpaceWaitExactlyDuringABackOff) {
  for (const ChoreFacts facts : possible_states())
    for (const ChoreKind kind : {kCheckpoint, kSliceMap, kConvertQueues, kWriteQueues, kRebuildQueues, kSliceDigests})
      ASSERT_EQ(chosen(facts, {kind}).has_value(), (facts & kBackingOff) == 0) << facts;
}

TEST(ChoreOrder, BlocksAreNotAllocatedDuringABackOffOrBesideTheAllocatorThread) {
  for (const ChoreFacts facts : possible_states())
    ASSERT_TRUE((facts & (kBackingOff | kAllocatorThread)) == 0 || !chosen(facts, {kAllocateBlocks})) << facts;
}

TEST(ChoreOrder, QueueCopiesComeLastAndAreDeletedOnAFullDisk) {
  for (const ChoreFacts facts : possible_states()) {
    ASSERT_EQ(asked(facts).back() == kCopyQueues, (facts & (kBackingOff | kLogWaitsForSpace)) == 0) << facts;
    ASSERT_EQ(chosen(facts, {kCopyQueues}).has_value(), asked(facts).back() == kCopyQueues) << facts;
    ASSERT_EQ(chosen(facts, {kReleaseQueueCopies}).has_value(), (facts & kBackingOff) != 0) << facts;
  }
}

TEST(ChoreOrder, NoKindIsAskedTwiceInARow) {
  for (const ChoreFacts facts : possible_states()) {
    const std::vector<ChoreKind> kinds = asked(facts);
    ASSERT_EQ(std::ranges::adjacent_find(kinds), kinds.end()) << facts;
  }
}

TEST(ChoreOrder, NothingIsAskedAfterTheFirstTask) {
  int calls = 0;
  EXPECT_TRUE(first_chore(0, [&](ChoreKind /*kind*/) { return ++calls == 2; }));
  EXPECT_EQ(calls, 2);
}

}  // namespace
}  // namespace braid::storage::chore_order_test

// The scheduler in single scenarios, many of which are faults that other brokers have had.
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "broker/schedule/testing/schedule_world.h"
#include "storage/errors.h"

namespace braid::broker::scheduler_test {
namespace {

using protocol::ErrorCode;
using protocol::OwnedRecord;
using enum ScheduleCall::Operation;

constexpr std::int64_t kDayMs = 86'400'000;

class Scheduling : public testing::Test, public ScheduleWorld {
 protected:
  /// Records in batches of ten, whose values count up from 0.
  void produce_many(int count, std::int64_t first_due_ms, std::int64_t spacing_ms) {
    for (int first = 0; first < count; first += 10) {
      std::vector<OwnedRecord> records;
      for (int i = first; i < first + 10; ++i)
        records.push_back(due_record(first_due_ms + i * spacing_ms, std::to_string(i), "key " + std::to_string(i)));
      produce(records);
    }
  }
  static std::string counted(int first, int end, int stride = 1) {
    std::string text;
    for (int i = first; i != end; i += stride) text += (text.empty() ? "" : " ") + std::to_string(i);
    return text;
  }
  bool warned(const std::string& text) const { return warnings.find(text) != std::string::npos; }
  std::vector<storage::DirectoryEntry> index_files() {
    auto entries = brokers[leader].files.list("schedule/t");
    return entries.has_value() ? *entries : std::vector<storage::DirectoryEntry>();
  }
};

TEST_F(Scheduling, ARecordArrivesUnchangedInTheMillisecondInWhichItIsDue) {
  OwnedRecord record = due_record(kWorldBeginMs + 500, "value", "key");
  record.headers.emplace_back("null", std::nullopt);
  produce({record}, {.codec = protocol::Codec::kZstd});
  run_for(499);
  EXPECT_EQ(scheduler().status(), (ScheduleStatus{.waiting = 1, .next_due_ms = kWorldBeginMs + 500}));
  EXPECT_EQ(values(), "");
  run_for(1);
  record.timestamp = kWorldBeginMs + 500;
  EXPECT_EQ(delivered(), std::vector{record});
  EXPECT_EQ(protocol::RecordBatch(target.batches.at(0)).codec(), protocol::Codec::kZstd);
  EXPECT_EQ(scheduler().status(), ScheduleStatus());
}

// Timers of 32 bits, or wheels that wrap around, have fired months early.
TEST_F(Scheduling, ADelayOfMonthsIsNotCutShortAndCostsOneStepADay) {
  produce({due_record(kWorldBeginMs + 200 * kDayMs, "a")});
  run_for(200 * kDayMs - 1);
  EXPECT_EQ(values(), "");
  EXPECT_LT(step_count, 210U);
  run_for(1);
  EXPECT_EQ(values(), "a");
}

TEST_F(Scheduling, AnIdlePartitionHasNoTimer) {
  produce({due_record(kWorldBeginMs, "a")});
  run_for(5000);
  EXPECT_EQ(brokers[leader].wake_at, std::nullopt);
}

TEST_F(Scheduling, RetentionMayDeleteOnlyWhatPrecedesTheFirstWaitingRecord) {
  EXPECT_EQ(scheduler().retained_from(), 0);
  produce({due_record(kWorldBeginMs, "a"), due_record(kWorldBeginMs + kDayMs, "b"), due_record(kWorldBeginMs, "c")});
  run_for(kDayMs - 1);
  EXPECT_EQ(scheduler().retained_from(), 1);
  target_error = ErrorCode::kNotEnoughReplicas;
  run_for(10'000);
  EXPECT_EQ(scheduler().retained_from(), 1);
  EXPECT_EQ(scheduler().status().problem, "cannot append to the target: NOT_ENOUGH_REPLICAS");
  target_error = ErrorCode::kNone;
  run_for(5000);
  EXPECT_EQ(values(), "a c b");
  EXPECT_EQ(scheduler().retained_from(), 3);
}

TEST_F(Scheduling, ABacklogNeedsLittleMemoryAndDelaysNoOtherRecord) {
  produce_many(3000, kWorldBeginMs + kDayMs, -1);
  run_for(2000);
  EXPECT_EQ(scheduler().status().waiting, 3000);
  EXPECT_LE(memory_entries_max, memory_timers_max);
  EXPECT_LT(index_files().size(), 30U);
  const std::uint64_t reads = read_batch_count;
  produce({due_record(now_ms() + 10, "soon")});
  run_for(10);
  EXPECT_EQ(values(), "soon");
  EXPECT_EQ(read_batch_count - reads, 2U);
  run_for(kDayMs);
  EXPECT_EQ(values(), "soon " + counted(2999, -1, -1));
  EXPECT_EQ(index_files().size(), 0U);
}

TEST_F(Scheduling, ARestartReadsOnlyTheLogAfterTheCheckpointAndSkipsNoRecord) {
  produce_many(1000, kWorldBeginMs + 1000, 1);
  run_for(1300);
  const std::uint64_t reads = read_batch_count;
  crash();
  run_for(0);
  EXPECT_LT(read_batch_count - reads, 8U);
  EXPECT_EQ(scheduler().status().waiting, 1000 - target.end);
  run_for(1000);
  EXPECT_EQ(values(), counted(0, 1000));
}

TEST_F(Scheduling, AnIndexWithAnyDamagedFileIsRebuilt) {
  produce_many(300, kWorldBeginMs + 1000, 1);
  run_for(0);
  for (std::size_t number = 0; number < index_files().size(); ++number) {
    const std::string path = "schedule/t/" + index_files()[number].name;
    ASSERT_TRUE(brokers[leader].files.damage(path, 10, protocol::as_bytes("damage")).has_value());
    crash();
    run_for(0);
    EXPECT_EQ(scheduler().status().waiting, 300);
  }
  ASSERT_TRUE(storage::remove_tree(brokers[leader].files, "schedule").has_value());
  run_for(2000);
  EXPECT_TRUE(warned("rebuilding the timer index"));
  EXPECT_EQ(values(), counted(0, 300));
}

TEST_F(Scheduling, AFailoverAtAnyStepLosesAndRepeatsNothing) {
  for (int steps = 0; steps < 24; ++steps) {
    ScheduleWorld world;
    world.target_bytes_max = 110;  // one record in a batch
    world.produce(
        {due_record(kWorldBeginMs, "a"), due_record(kWorldBeginMs - 2, "b"), due_record(kWorldBeginMs - 1, "c")});
    for (int i = 0; i < steps / 2; ++i) world.step(world.brokers[0]);
    world.step(world.brokers[0], steps % 2 == 0 ? ScheduleCallFault::kLostResponse : ScheduleCallFault::kDelayed);
    world.target_bytes_max = 1000;
    world.elect(1);
    world.run_for(0);
    for (ScheduleCall& call : world.delayed_calls) world.execute(call);
    for (int i = 0; i < 20; ++i, world.elapsed_ms += 100) world.step(world.brokers[0]);
    world.run_for(5000);
    EXPECT_EQ(world.values(), "b c a") << steps;
    EXPECT_EQ(world.warnings, "") << steps;
  }
}

TEST_F(Scheduling, ADeposedLeaderCannotDeliverARecordThatWasCancelledAtItsSuccessor) {
  produce({due_record(kWorldBeginMs + 100, "a", "key")});
  run_for(0);
  elect(1);
  coordinator_known_epoch = log.epoch;
  produce({cancellation("key")});
  for (int i = 0; i < 20; ++i, elapsed_ms += 100) step(brokers[0]);
  run_for(5000);
  EXPECT_EQ(values(), "");
}

TEST_F(Scheduling, AClockThatJumpsAheadAndReturnsRepeatsAndSkipsNothing) {
  produce({due_record(kWorldBeginMs + kDayMs, "a"), due_record(kWorldBeginMs + 3 * kDayMs, "b")});
  set_clock(0, 2 * kDayMs);
  run_for(10);
  set_clock(0, 0);
  produce({due_record(kWorldBeginMs + 1000, "c"), due_record(kWorldBeginMs + 2000, "d")});
  run_for(1000);
  elect(1);
  run_for(900);
  EXPECT_EQ(values(), "a c");
  run_for(3 * kDayMs);
  EXPECT_EQ(values(), "a c d b");
}

TEST_F(Scheduling, ALeaderWithASlowerClockDoesNotFinishARoundEarly) {
  produce({due_record(kWorldBeginMs, "a")});
  run_to(kDeliver);
  set_clock(1, -3000);
  elect(1);
  run_for(2999);
  EXPECT_EQ(values(), "");
  run_for(1);
  EXPECT_EQ(values(), "a");
}

TEST_F(Scheduling, ATombstoneCancelsOnlyEarlierRecordsInMemoryAndOnDisk) {
  produce_many(500, kWorldBeginMs + 10'000, 0);
  run_for(0);
  produce({due_record(kWorldBeginMs + 10'000, "again", "key 0"), cancellation("key 0"), cancellation("key 499"),
           cancellation(""), due_record(kWorldBeginMs + 10'000, "later", "key 0"),
           due_record(kWorldBeginMs + 10'000, "keyless")});
  run_for(100);
  EXPECT_EQ(scheduler().status().waiting, 500);
  EXPECT_EQ(count(ScheduleFate::kCancelled), 3U);
  crash();
  run_for(10'000);
  EXPECT_EQ(values(), counted(1, 499) + " later keyless");
}

TEST_F(Scheduling, DueRecordsCanBeCancelledWhileTheTargetHasNoLeader) {
  target_is_writable = false;
  produce({due_record(kWorldBeginMs, "a", "key"), due_record(kWorldBeginMs, "b")});
  run_for(5000);
  EXPECT_EQ(scheduler().status().problem, "the target partition has no leader or too few in-sync replicas");
  produce({cancellation("key")});
  target_is_writable = true;
  run_for(2000);
  EXPECT_EQ(values(), "b");
}

TEST_F(Scheduling, OnlyATombstoneThatCancelsNothingIsCountedAsUnmatchedAndOnlyOnce) {
  produce({cancellation("early")});
  produce_many(100, kWorldBeginMs + kDayMs, 0);
  produce({cancellation("key 1"), cancellation("key 1"), cancellation("other"), cancellation("key 2"),
           due_record(kWorldBeginMs + kDayMs, "again", "key 2"), cancellation("key 2")});
  run_for(5000);
  EXPECT_EQ(count(ScheduleFate::kCancelled), 3U);
  EXPECT_EQ(unmatched_tombstones, 3U);
  elect(1);
  run_for(5000);
  EXPECT_EQ(unmatched_tombstones, 3U);
}

TEST_F(Scheduling, TombstonesAreDeliveredIfTheTopicSaysSo) {
  settings.tombstones_cancel = false;
  crash();
  OwnedRecord tombstone = due_record(kWorldBeginMs + 2000, "", "key");
  tombstone.value.reset();
  produce({tombstone, due_record(kWorldBeginMs + 1000, "a", "key")});
  run_for(1999);
  EXPECT_EQ(values(), "a");
  run_for(1);
  EXPECT_EQ(values(), "a null");
}

TEST_F(Scheduling, TheMinimumDelayOverridesOnlyAnEarlierDueTime) {
  settings.delay_ms_min = 4000;
  crash();
  produce({due_record(kWorldBeginMs + 5000, "c"), due_record(kWorldBeginMs - 1000, "a"), {kWorldBeginMs, {}, "b"}});
  run_for(3999);
  EXPECT_EQ(values(), "");
  run_for(1000);
  EXPECT_EQ(values(), "a b");
  run_for(1);
  EXPECT_EQ(values(), "a b c");
}

TEST_F(Scheduling, ARecordBehindAnOpenTransactionIsShownWithThatTransaction) {
  produce({due_record(kWorldBeginMs, "uncommitted")}, in_transaction(5));
  produce({due_record(kWorldBeginMs + 3000, "a")});
  run_for(2999);
  ScheduleStatus expected{.waiting = 1, .next_due_ms = kWorldBeginMs + 3000, .transaction = BlockingTransaction{5, 0}};
  EXPECT_EQ(scheduler().status(), expected);
  run_for(1);
  expected.problem = "due records wait for the open transaction of producer 5 at offset 0";
  EXPECT_EQ(scheduler().status(), expected);
  EXPECT_EQ(answer({.listed_max = 5}).listed.at(0).state, WaitingState::kBehindTransaction);
  end_transaction(5, protocol::ControlType::kAbort);
  run_for(0);
  EXPECT_EQ(values(), "a");
  EXPECT_EQ(scheduler().status(), ScheduleStatus());
}

TEST_F(Scheduling, OnlyCommittedTombstonesCancelFromBehindAnOpenTransaction) {
  for (const char* const key : {"plain", "committed", "aborted", "open"})
    produce({due_record(kWorldBeginMs + 1000, key, key)});
  produce({cancellation("open")}, in_transaction(5));
  produce({due_record(kWorldBeginMs + 1000, "held", "plain"), cancellation("plain")});
  produce({cancellation("aborted")}, in_transaction(6));
  end_transaction(6, protocol::ControlType::kAbort);
  produce({cancellation("committed")}, in_transaction(6));
  end_transaction(6, protocol::ControlType::kCommit);
  run_for(500);
  EXPECT_EQ(scheduler().status().waiting, 2);
  run_for(5000);
  EXPECT_EQ(values(), "aborted open");
  end_transaction(5, protocol::ControlType::kCommit);
  run_for(5000);
  EXPECT_EQ(values(), "aborted open");
  EXPECT_EQ(count(ScheduleFate::kCancelled), 3U);
  EXPECT_EQ(unmatched_tombstones, 1U);
}

TEST_F(Scheduling, ALongTransactionCostsBoundedMemoryAndLosesNoTombstone) {
  produce({due_record(kWorldBeginMs + 1000, "cancelled", "last"), due_record(kWorldBeginMs + 1000, "kept")});
  produce({due_record(kWorldBeginMs, "aborted")}, in_transaction(5));
  produce_many(1000, kWorldBeginMs + kDayMs, -1);
  for (int i = 0; i < 500; ++i) produce({cancellation("unknown " + std::to_string(i))});
  produce({cancellation("last")});
  run_for(5000);
  EXPECT_LT(memory_entries_max, 3 * unstable_entries_max);
  EXPECT_EQ(values(), "");
  EXPECT_TRUE(scheduler().status().is_loading);
  EXPECT_NE(scheduler().status().problem.find("of producer 5 at offset 2"), std::string::npos);
  const WaitingQuery first = answer({.listed_max = 3});
  EXPECT_FALSE(first.counts.is_exact);
  EXPECT_EQ(first.listed.at(2).key.offset, 1002);
  end_transaction(5, protocol::ControlType::kAbort);
  run_for(5000);
  EXPECT_EQ(values(), "kept");
  EXPECT_EQ(scheduler().status().waiting, 1000);
}

TEST_F(Scheduling, AQueryPagesThroughMemoryAndDiskAndCountsOneKey) {
  produce_many(1000, kWorldBeginMs + kDayMs, -1);
  produce({due_record(kWorldBeginMs + 2 * kDayMs, "again", "key 7"), cancellation("key 0")});
  std::vector<std::int64_t> expected;
  for (std::int64_t offset = 999; offset > 0; --offset) expected.push_back(offset);
  expected.push_back(1000);
  EXPECT_EQ(waiting_offsets(37), expected);
  EXPECT_EQ(answer({.key = RecordKeyHash::of(protocol::as_bytes("key 7"))}).counts,
            (WaitingCounts{.cancellable = 2, .first_due_ms = kWorldBeginMs + kDayMs - 7}));
  ASSERT_TRUE(storage::remove_tree(brokers[leader].files, "schedule").has_value());
  WaitingQuery damaged{.end = log.end, .after = {kWorldBeginMs + kDayMs - 500, 0}, .listed_max = 600};
  EXPECT_TRUE(scheduler().answer(damaged));
  wake_all();
  EXPECT_EQ(answer(damaged).listed.size(), 501U);
}

TEST_F(Scheduling, AQueryTellsTheRecordsOfAStoredRoundApart) {
  target_error = ErrorCode::kNotEnoughReplicas;
  produce({due_record(kWorldBeginMs, "a", "key"), due_record(kWorldBeginMs + kDayMs, "b", "key")});
  run_for(100);
  elect(1);
  const WaitingCounts counts = answer({.key = RecordKeyHash::of(protocol::as_bytes("key"))}).counts;
  EXPECT_EQ(counts.cancellable, 1);
  EXPECT_EQ(counts.delivering, 1);
  EXPECT_EQ(answer({.listed_max = 1}).listed.at(0).state, WaitingState::kDelivering);
}

TEST_F(Scheduling, ALargeBatchInRandomDueOrderIsReadAFewTimesWithinTheMemoryBound) {
  constexpr int kBatches = 4;
  constexpr int kRecords = 2000;
  prefetch_bytes_max = 200'000;  // about a third of the records
  for (int batch = 0; batch < kBatches; ++batch) {
    std::vector<OwnedRecord> records;
    for (int i = batch; i < kRecords; i += kBatches) {
      const int place = i * 769 % kRecords;
      records.push_back(due_record(kWorldBeginMs + 1000 + 10 * place, std::to_string(place), std::string(100, 'k')));
    }
    produce(records, {.codec = protocol::Codec::kGzip});
  }
  run_for(999);
  read_batch_count = 0;
  run_for(10 * kRecords + 2000);
  EXPECT_EQ(values(), counted(0, kRecords));
  EXPECT_LE(read_batch_count, 6U * kBatches);
  EXPECT_LE(prefetched_bytes_max, prefetch_bytes_max);
  EXPECT_EQ(scheduler().prefetched_bytes(), 0U);
}

TEST_F(Scheduling, ARecordThatFitsOnlyAsItsProducerCompressedItArrives) {
  std::string value;
  for (int i = 0; i < 3000; ++i) value += "{\"id\":" + std::to_string(random.below(1000)) + "},";
  OwnedRecord record = due_record(kWorldBeginMs + 5, value, "key");
  produce({record}, {.codec = protocol::Codec::kLz4, .level = 12});
  target_bytes_max = log.batches.at(0).size();
  ASSERT_GT(protocol::build_owned({.codec = protocol::Codec::kLz4}, {record}).size(), target_bytes_max);
  run_for(5);
  record.timestamp = kWorldBeginMs + 5;
  EXPECT_EQ(delivered(), std::vector{record});
  EXPECT_TRUE(protocol::RecordBatch(target.batches.at(0)).crc_matches());
}

TEST_F(Scheduling, ARefusedRecordIsReportedAndBlocksNoOther) {
  produce({due_record(kWorldBeginMs, "a"), due_record(kWorldBeginMs, std::string(300, 'x')),
           due_record(kWorldBeginMs, "b")});
  run_to(kDeliver);
  target_bytes_max = 200;  // after the batch was built
  run_for(0);
  EXPECT_EQ(values(), "a b");
  EXPECT_EQ(count(ScheduleFate::kRefused), 1U);
  EXPECT_EQ(warnings, "dropped the record at offset 1, which the target refuses with MESSAGE_TOO_LARGE\n");
}

TEST_F(Scheduling, DeleteRecordsRemovesWaitingRecordsAndSaysSo) {
  produce_many(100, kWorldBeginMs + 10'000, 0);
  run_for(0);
  delete_records(45);
  run_for(100);
  EXPECT_EQ(scheduler().status().waiting, 55);
  EXPECT_EQ(count(ScheduleFate::kDeleted), 45U);
  EXPECT_TRUE(warned("waiting records below offset 45 were deleted"));
  run_for(10'000);
  EXPECT_EQ(values(), counted(45, 100));
}

TEST_F(Scheduling, ASweepThatIsNoLongerNeededLeavesNoWakeUp) {
  memory_timers_max = 1000;
  produce({due_record(kWorldBeginMs, "a")});
  produce_many(500, kWorldBeginMs + kDayMs, 0);
  run_for(kScheduleFloorInterval.count() - 1);
  ASSERT_EQ(scheduler().retained_from(), 0);
  delete_records(1);  // plans a sweep, but the floor reaches the new log start first
  run_for(5000);
  EXPECT_EQ(scheduler().retained_from(), 1);
  const auto steps_before = step_count;
  run_for(60'000);
  EXPECT_EQ(step_count, steps_before);
}

TEST_F(Scheduling, AfterATruncationNoTimerPointsAtTheNewRecordOfItsOffset) {
  produce_many(100, kWorldBeginMs + 1000, 10);
  run_for(1595);
  run_to(kDeliver);
  log.truncate(50);
  crash();
  produce_many(60, kWorldBeginMs + 5000, 0);
  run_for(3000);
  EXPECT_EQ(values(), counted(0, 60));
  EXPECT_TRUE(warned("the partition has lost the offsets 50 to 99"));
  run_for(1000);
  EXPECT_EQ(values(), counted(0, 60) + " " + counted(0, 60));
}

TEST_F(Scheduling, ATargetThatLosesRecordsIsReportedAndDeliveryGoesOn) {
  produce({due_record(kWorldBeginMs, "a"), due_record(kWorldBeginMs + 100, "b"), due_record(kWorldBeginMs + 200, "c")});
  run_for(150);
  target.truncate(1);
  run_for(100);
  EXPECT_EQ(values(), "a c");
  EXPECT_EQ(count(ScheduleFate::kLost), 1U);
  EXPECT_TRUE(warned("the target has lost up to 1 records"));
}

TEST_F(Scheduling, LostProgressIsReportedAndNewRecordsAreNotTakenForDuplicates) {
  produce({due_record(kWorldBeginMs, "a"), due_record(kWorldBeginMs, "b")});
  run_for(5000);
  delete_records(2);
  stored = {};
  elect(1);
  produce({due_record(kWorldBeginMs, "c")});
  run_for(100);
  EXPECT_EQ(values(), "a b c");
  EXPECT_TRUE(warned("__schedule_state has lost progress"));
}

TEST_F(Scheduling, ACorruptBatchIsSkippedAfterTheTimeForARepair) {
  for (const char* const value : {"a", "b", "c", "d"}) produce({due_record(kWorldBeginMs + 40'000, value)});
  corrupt_offset = 1;  // during the scan
  run_for(20'000);
  EXPECT_NE(scheduler().status().problem, "");
  run_for(19'000);
  corrupt_offset = 2;  // during the delivery
  run_for(40'000);
  EXPECT_EQ(values(), "a d");
  EXPECT_EQ(count(ScheduleFate::kUnreadable), 2U);
}

TEST_F(Scheduling, NumbersContinueInTheNextProducerEpoch) {
  ScheduleProgress progress;
  progress.round.first_number = INT32_MAX - 1;
  stored.progress = progress.encode();
  produce({due_record(kWorldBeginMs, "a"), due_record(kWorldBeginMs + 100, "b"), due_record(kWorldBeginMs + 100, "c"),
           due_record(kWorldBeginMs + 200, "d")});
  run_for(1000);
  EXPECT_EQ(values(), "a b c d");
  EXPECT_EQ(protocol::RecordBatch(target.batches.back()).producer_epoch(), 1);
  EXPECT_EQ(warnings, "");
}

}  // namespace
}  // namespace braid::broker::scheduler_test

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

TEST(ScheduleProgressFormat, MatchesTheDocumentAndRefusesEveryPrefix) {
  const ScheduleProgress progress{{9, 2}, 3, 4, {{9, {0x100, 7}}}, {4, 0xFF, 0x100, {8, 7}}};
  const protocol::Bytes bytes = progress.encode();
  std::string hex;
  for (const std::byte each : bytes)
    for (const int shift : {4, 0}) hex += "0123456789abcdef"[(std::to_integer<int>(each) >> shift) & 15];
  EXPECT_EQ(hex,
            "00"
            "0000000000000009"
            "00000002"
            "0000000000000003"
            "0000000000000004"
            "00000001"
            "0000000000000009"
            "0000000000000100"
            "0000000000000007"
            "0000000000000004"
            "00000000000000ff"
            "0000000000000100"
            "00000002"
            "1001");
  EXPECT_EQ(ScheduleProgress::decode(bytes).value(), progress);
  for (std::size_t size = 1; size < bytes.size(); ++size)
    EXPECT_TRUE(ScheduleProgress::decode(protocol::ByteView(bytes).first(size)).has_error()) << size;
}

TEST(ScheduleProgressFormat, OffsetsWhoseDifferenceOverflowsSurviveARoundTrip) {
  const ScheduleProgress progress{.round = {.offsets = {INT64_MAX, INT64_MIN, 1}}};
  EXPECT_EQ(ScheduleProgress::decode(progress.encode()).value(), progress);
}

TEST(ScheduleProgressFormat, RefusesPairsThatAreOutOfOrder) {
  const auto decodes_with = [](const ScheduleProgress::Pair& second) {
    const ScheduleProgress progress{.pairs = {{5, {200, 1}}, second}};
    return ScheduleProgress::decode(progress.encode()).has_value();
  };
  EXPECT_TRUE(decodes_with({6, {200, 0}}));
  EXPECT_FALSE(decodes_with({5, {200, 0}}));
  EXPECT_FALSE(decodes_with({6, {200, 1}}));
}

class TimerRunFormat : public testing::Test {
 protected:
  void SetUp() override { ASSERT_TRUE(files.make_directory(directory.path).has_value()); }

  storage::MemoryFileSystem files;
  const TimerDirectory directory{&files, "timers"};
};

TEST_F(TimerRunFormat, ACountAboveTheLimitIsCorrupt) {
  const std::vector<TimerEntry> timers(kTimerRunEntriesMax);
  TimerRun::Summary summary = TimerRun::write(directory, 1, timers).value().summary();
  EXPECT_TRUE(TimerRun::open(directory, summary).has_value());
  ++summary.count;
  EXPECT_EQ(TimerRun::open(directory, summary).error(), make_error_code(storage::StorageErrc::corrupt));
}

TEST_F(TimerRunFormat, TimersThatAreOutOfOrderAreCorrupt) {
  const std::vector<TimerEntry> timers{{.key = {100, 0}}, {.key = {300, 1}}, {.key = {200, 2}}};
  TimerRun run = TimerRun::write(directory, 1, timers).value();
  EXPECT_TRUE(run.advance(directory).has_value());
  EXPECT_EQ(run.advance(directory).error(), make_error_code(storage::StorageErrc::corrupt));
}

}  // namespace
}  // namespace braid::broker::scheduler_test

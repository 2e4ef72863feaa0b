#include "storage/cleaner/plan/cleaner_schedule.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>

namespace braid::storage {
namespace {
namespace cleaner_schedule_test {

constexpr std::int64_t kMiB = 1 << 20;
constexpr std::int64_t kStartMs = 1'700'000'000'000;

class CleanerScheduleTest : public testing::Test {
 protected:
  CleanerScheduleTest() {
    schedule.configure({.initial_delay_ms = 30'000, .retention_interval_ms = 300'000, .backoff_ms = 100'000});
  }

  /// Describes the round that a tick at this uptime begins.
  std::string tick(std::int64_t seconds) {
    seen.now_ms += 1000 * seconds - seen.uptime_ms;
    seen.uptime_ms = 1000 * seconds;
    const auto checks = schedule.begin_round(seen, plan);
    seen.has_refused = false;
    if (!checks) return "none";
    return std::string("round") + (checks->retention ? " retention" : "") + (checks->compaction ? " compaction" : "") +
           (checks->disk_full ? " full" : "");
  }

  CleanerSchedule schedule;
  CleanerSchedule::Observation seen{.now_ms = kStartMs, .disk = {.available_bytes = 400 * kMiB}};
  Plan plan;
};

TEST_F(CleanerScheduleTest, RunsEachCheckAtItsIntervalOfUptime) {
  EXPECT_EQ(tick(0), "round");
  EXPECT_EQ(schedule.idle_ms(seen, plan), 30'000);
  EXPECT_EQ(tick(29), "none");
  EXPECT_EQ(tick(30), "round retention");
  EXPECT_EQ(schedule.idle_ms(seen, plan), 70'000);
  seen.now_ms += 3'600'000;
  EXPECT_EQ(tick(99), "none");
  EXPECT_EQ(tick(100), "round compaction");
  EXPECT_EQ(tick(329), "round compaction");
  EXPECT_EQ(tick(330), "round retention");
}

TEST_F(CleanerScheduleTest, RoutineRoundsAreFurtherApartWithManyPartitionsUnlessOneMayBeDue) {
  schedule.configure({.initial_delay_ms = INT64_MAX, .retention_interval_ms = INT64_MAX, .backoff_ms = 15'000});
  tick(0);
  plan.memory.partition_count = 100'000;
  EXPECT_EQ(tick(89), "none");
  EXPECT_EQ(tick(90), "round compaction");
  plan.memory.compacts = true;
  EXPECT_EQ(tick(105), "round compaction");
  seen.compaction_due_ms = seen.now_ms + 40'000;
  EXPECT_EQ(tick(144), "none");
  EXPECT_EQ(tick(145), "round compaction");
  seen.compaction_due_ms = INT64_MAX;
  seen.traffic.appended.all = 1;
  EXPECT_EQ(tick(160), "round compaction");
  EXPECT_EQ(tick(175), "none");
  plan.memory.relocates_by_age = true;
  EXPECT_EQ(tick(176), "round compaction");
  plan.memory.relocates_by_age = false;
  seen.disk.eager = true;
  ++seen.deletions;
  EXPECT_EQ(tick(177), "round");
  EXPECT_EQ(tick(191), "round compaction");
}

TEST_F(CleanerScheduleTest, PlansOnceForABurstOfScatteredRecordsBesideManyPartitions) {
  plan.memory.partition_count = 40'000;
  tick(30);
  seen.traffic = {.appended = {40 * kMiB, 40 * kMiB}, .tail_bytes = 64 * kMiB};
  EXPECT_EQ(tick(39), "none");
  EXPECT_EQ(tick(40), "round");
  EXPECT_EQ(tick(60), "none");
}

TEST_F(CleanerScheduleTest, AppliesNewIntervalsAtOnce) {
  tick(30);
  EXPECT_EQ(schedule.tick_interval_ms(), 1000);
  schedule.configure({.retention_interval_ms = 1, .backoff_ms = INT64_MAX});
  EXPECT_EQ(schedule.tick_interval_ms(), 50);
  EXPECT_EQ(tick(31), "round retention");
}

TEST_F(CleanerScheduleTest, FollowsADeletionARequestOrARollWithOneRound) {
  tick(0);
  ++seen.deletions;
  EXPECT_EQ(tick(1), "round");
  EXPECT_EQ(tick(2), "none");
  schedule.request_round();
  EXPECT_EQ(tick(3), "round");
  EXPECT_EQ(tick(4), "none");
  plan.rolls = true;
  EXPECT_EQ(tick(5), "round");
}

TEST_F(CleanerScheduleTest, EventsShareARoundBesideManyPartitionsUnlessTheDiskIsNearlyFull) {
  tick(30);
  plan.memory.partition_count = 100'000;
  ++seen.deletions;
  schedule.request_round();
  EXPECT_EQ(tick(54), "none");
  EXPECT_EQ(tick(55), "round");
  seen.disk.eager = true;
  EXPECT_EQ(tick(56), "none");
  ++seen.deletions;
  EXPECT_EQ(tick(57), "round");
}

TEST_F(CleanerScheduleTest, KeepsTheTimesThatThePlanAsksFor) {
  tick(30);
  plan.next_plan_ms = kStartMs + 40'000;
  plan.next_retention_ms = kStartMs + 50'000;
  EXPECT_EQ(tick(39), "none");
  EXPECT_EQ(tick(40), "round");
  EXPECT_EQ(tick(50), "round retention");
}

TEST_F(CleanerScheduleTest, ChecksRetentionAfterARefusalAndTellsTheNextCompactionCheck) {
  seen.has_refused = true;
  EXPECT_EQ(tick(1), "round full") << "the initial delay stays";
  tick(30);
  seen.has_refused = true;
  EXPECT_EQ(tick(31), "round retention full");
  EXPECT_EQ(tick(100), "round compaction full");
  plan.memory.refused_at_ms = 31'000;
  EXPECT_EQ(tick(101), "round") << "every tick plans until the disk has recovered";
}

TEST_F(CleanerScheduleTest, ChecksRetentionOnceAQuarterOfTheFreeSpaceHasBeenWritten) {
  tick(30);
  seen.traffic.appended.all = 100 * kMiB - 1;
  EXPECT_EQ(tick(31), "none");
  ++seen.traffic.appended.all;
  EXPECT_TRUE(schedule.is_urgent(seen.traffic, plan));
  EXPECT_EQ(tick(32), "round retention");
  EXPECT_EQ(tick(33), "none");
}

TEST_F(CleanerScheduleTest, PlansForScatteredRecordsOnceTheRunningMovesHaveEnded) {
  tick(30);
  seen.traffic = {.appended = {8 * kMiB, 8 * kMiB}, .tail_bytes = 16 * kMiB, .is_relocating = true};
  EXPECT_EQ(tick(31), "none");
  seen.traffic.is_relocating = false;
  EXPECT_EQ(tick(32), "round");
}

TEST_F(CleanerScheduleTest, EveryCheckIsAStepWhileRecordsAreRefusedAndForLocalLimits) {
  SurveyedPartition partition{.policy = {.retention = {.ms = 1600}}};
  EXPECT_EQ(step_at_check(partition, seen, plan).ms, 100);
  EXPECT_EQ(step_at_check(partition, {.has_refused = true}, plan).ms, 0);
  plan.memory.refused_at_ms = 0;
  EXPECT_EQ(step_at_check(partition, seen, plan).ms, 0);
  partition.has_local_limits = true;
  EXPECT_EQ(step_at_check(partition, seen, {}).ms, 0);
}

}  // namespace cleaner_schedule_test
}  // namespace
}  // namespace braid::storage

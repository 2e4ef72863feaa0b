#include <gtest/gtest.h>

#include <string>

#include "storage/testing/cleaned_store.h"

namespace braid::storage::grace_period_test {
namespace {

constexpr std::int64_t kMinute = 60'000;
constexpr std::int64_t kHour = 60 * kMinute;
constexpr std::int64_t kDay = 24 * kHour;
constexpr std::int64_t kDecade = 3650 * kDay;

class ClockGap : public CleanedStoreTest {
 protected:
  void SetUp() override {
    world.cleaner_settings.grace_ms = kDay;
    restart();
    world.clean();
  }
  /// A restart is one after a kill.
  void shift_clock(std::int64_t by_ms, bool restarts) {
    world.wall_ms += by_ms;
    if (restarts) restart();
    world.clean();
  }
  std::int64_t records(int topic) { return world.view(topic).end.value - world.view(topic).start.value; }
  bool has_logged(const std::string& text) { return world.messages.find(text) != std::string::npos; }
};
INSTANTIATE_TEST_SUITE_P(Layouts, ClockGap, testing::ValuesIn(kTestLayouts), layout_test_name);

TEST_P(ClockGap, ASteadyTopicStaysLevelAcrossAWeekendAndAJump) {
  world.create(1, {{.retention = {.ms = 65 * kMinute}}});
  for (int step = 0; step < 30; ++step) {
    if (step == 10 || step == 20) shift_clock(3 * kDay, step == 10);
    fill(1, 1, 10);
    world.clean(10 * kMinute);
    EXPECT_EQ(records(1), std::min(step + 1, 6)) << step;
  }
  EXPECT_TRUE(has_logged("a downtime or a clock change of 259200 seconds")) << world.messages;
  EXPECT_TRUE(has_logged("jumped forward by 259200 seconds")) << world.messages;
}

TEST_P(ClockGap, ALowerRetentionShortensTheWaitAndSizeLimitsDoNotWait) {
  for (const int topic : {1, 2, 3}) {
    world.create(topic, {{.retention = {.ms = 7 * kDay}}});
    fill(topic, 3, 10);
  }
  shift_clock(9 * kDay, true);
  world.policies[CleanedStore::topic_id(2)].retention.ms = kHour;
  world.policies[CleanedStore::topic_id(3)].retention.bytes = 0;
  world.clean();
  EXPECT_EQ(records(2), 3);
  EXPECT_EQ(records(3), 0);
  world.clean(2 * kHour);
  EXPECT_EQ(records(2), 0);
  shift_clock(9 * kDay, true);
  world.clean(22 * kHour - 1);
  EXPECT_EQ(records(1), 3);
  world.clean(1);
  EXPECT_EQ(records(1), 0);
}

TEST_P(ClockGap, AWaitForThePeersIsSavedAndLoggedOnlyIfItLasts) {
  world.create(1, {{.retention = {.ms = kDay}}});
  fill(1, 3, 10);
  world.ages().await_peers();
  world.clean(kMinute / 2);
  EXPECT_EQ(world.messages, "");
  restart();
  world.clean(2 * kMinute);
  EXPECT_TRUE(world.ages().awaits_peers());
  EXPECT_TRUE(has_logged("has not learned from the other brokers")) << world.messages;
  world.ages().join({});
  world.clean();
  restart();
  EXPECT_EQ(world.ages().gap_ms(), 0);
}

TEST_P(ClockGap, DiskPressureIsLoggedAndDoesNotEndTheWait) {
  world.create(1, {{.retention = {.ms = 7 * kDay}}});
  fill(1, 3, 10);
  shift_clock(9 * kDay, true);
  world.messages.clear();
  disk.set_capacity(static_cast<std::uint64_t>(used_bytes()));
  world.clean(kHour);
  EXPECT_TRUE(has_logged("the disk is nearly full") && has_logged("log.cleaner.grace.ms=0")) << world.messages;
  shift_clock(0, true);
  EXPECT_EQ(world.cleaner->status()->grace_left_ms, 23 * kHour);
  EXPECT_EQ(records(1), 3);
}

TEST_P(ClockGap, RecordsFromBeforeAndDuringAWrongClockKeepTheirRetention) {
  int topic = 0;
  for (const std::int64_t error_ms : {kDecade, -kDecade}) {
    for (const bool restarts : {false, true}) {
      SCOPED_TRACE(++topic);
      world.create(topic, {{.retention = {.ms = 2 * kDay}}});
      fill(topic, 1, 10);
      world.clean(kDay);
      shift_clock(error_ms, restarts);
      fill(topic, 1, 10);
      world.append(topic, {{"k", "undated", -1}});
      world.clean(kHour);
      shift_clock(-error_ms, restarts);
      EXPECT_EQ(world.cleaner->status()->grace_left_ms, 0);
      shift_clock(0, true);
      for (const std::int64_t expected : {3, 2, 0}) {
        world.clean(20 * kHour);
        EXPECT_EQ(records(topic), expected);
      }
    }
  }
}

TEST_P(ClockGap, CompactionContinuesWhileTombstonesAndTheMinimumLagWait) {
  world.create(1, {{.compacts = true, .dirty_ratio_min = 0, .delete_retention_ms = 2 * kDay, .segment_ms = 1}});
  world.create(2, {{.compacts = true, .compaction_lag_ms_min = 2 * kDay, .segment_ms = 1}});
  world.append(1, {{"gone", std::nullopt}});
  fill(2, 20, 10);
  world.clean(kHour);
  shift_clock(9 * kDay, true);
  fill(1, 20, 10);
  world.clean(23 * kHour);
  expect_contents(1, world.latest(1, true));
  expect_contents(2, world.appended[2]);
  world.clean(kHour);
  expect_contents(1, world.latest(1, false));
  expect_contents(2, world.latest(2, true));
}

TEST_P(ClockGap, ATombstoneThatWasCompactedUnderAWrongClockKeepsItsRetention) {
  for (const int topic : {1, 2}) {
    const std::int64_t error_ms = topic == 1 ? kDecade : -kDecade;
    world.create(topic, {{.compacts = true, .delete_retention_ms = 2 * kDay, .segment_ms = 1}});
    shift_clock(error_ms, true);
    world.append(topic, {{"gone", "v"}, {"gone", std::nullopt}});
    world.clean(kHour);
    expect_contents(topic, world.latest(topic, true));
    shift_clock(-error_ms, true);
    world.clean(47 * kHour);
    expect_contents(topic, world.latest(topic, true));
    world.clean(kHour);
    expect_contents(topic, {});
  }
}

TEST(DeadlinesAndJumps, NoJumpPostponesADeadlineOrMakesItOverdue) {
  const LogPosition passed{0};
  const LogPosition noted_ahead{1};
  LogDeadlines deadlines;
  deadlines.note_files({&passed, 1}, kHour, kDay);
  deadlines.clock_jumped(kDay, kDecade);
  EXPECT_EQ(deadlines.by_file().at(passed), kDecade);
  deadlines.note_files({&noted_ahead, 1}, kHour, kDecade);
  deadlines.clock_jumped(kDecade, kDay);
  EXPECT_EQ(deadlines.by_file().at(passed), kDay);
  EXPECT_EQ(deadlines.by_file().at(noted_ahead), kDay + kHour);
}

}  // namespace
}  // namespace braid::storage::grace_period_test

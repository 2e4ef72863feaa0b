#include "storage/clock/age_clock.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdlib>
#include <random>
#include <string>
#include <vector>

#include "storage/clock/cleaner_state.h"
#include "storage/clock/limits.h"

namespace braid::storage::age_clock_test {
namespace {

constexpr std::int64_t kMinute = 60'000;
constexpr std::int64_t kHour = 60 * kMinute;
constexpr std::int64_t kDay = 24 * kHour;
constexpr std::int64_t kWeek = 7 * kDay;
constexpr std::int64_t kDecade = 3650 * kDay;

/// A broker's clocks. A restart passes the state through its stored format.
class Machine {
 public:
  explicit Machine(std::int64_t grace_ms = kDay) : grace_ms_(grace_ms) { clock.set_grace(grace_ms); }

  void run(std::int64_t duration_ms) { step(duration_ms, duration_ms); }
  void jump(std::int64_t duration_ms) { step(duration_ms, 0); }
  void restart(std::int64_t later_ms) {
    const AgeClock::State saved = CleanerState::decode(CleanerState{clock.state()}.encode()).value().clock;
    EXPECT_EQ(saved, clock.state());
    clock = AgeClock(saved, {saved.now_ms + later_ms}, {});
    clock.set_grace(grace_ms_);
  }
  void shift(std::int64_t duration_ms, bool by_restart) { by_restart ? restart(duration_ms) : jump(duration_ms); }
  std::int64_t stamp() const { return clock.stamp().milliseconds; }
  std::int64_t left_ms(std::int64_t stamp_ms, std::int64_t age_ms) const {
    return std::max<std::int64_t>(clock.due_ms(stamp_ms, age_ms) - clock.now_ms(), 0);
  }

  AgeClock clock{protocol::WallTime{1'700'000'000'000}};

 private:
  void step(std::int64_t wall_ms, std::int64_t uptime_ms) {
    clock.advance({clock.now_ms() + wall_ms}, clock.instant() + std::chrono::milliseconds(uptime_ms));
  }

  std::int64_t grace_ms_;
};

TEST(AgeClock, AShortDowntimeAndASmallStepCountAtOnce) {
  Machine machine;
  const std::int64_t stamp = machine.stamp();
  machine.restart(kDay);
  machine.jump(kMinute);
  EXPECT_EQ(machine.left_ms(stamp, kWeek), 6 * kDay - kMinute);
  EXPECT_EQ(machine.clock.gap_ms(), 0);
  machine.restart(kDay + 1);
  machine.jump(kMinute + 1);
  EXPECT_EQ(machine.clock.gap_ms(), kDay + kMinute + 2);
}

TEST(AgeClock, AGapCountsAfterTheShorterOfTheGracePeriodAndTheAge) {
  Machine machine;
  const std::int64_t stamp = machine.stamp();
  machine.run(10 * kMinute);
  machine.restart(8 * kDay);
  EXPECT_EQ(machine.left_ms(stamp, kHour), 50 * kMinute);
  EXPECT_EQ(machine.left_ms(stamp + kDay, kHour), kHour) << "a producer's clock may have been right";
  EXPECT_EQ(machine.left_ms(machine.stamp(), kHour), kHour);
  EXPECT_EQ(machine.left_ms(stamp, kWeek), kDay);
  EXPECT_EQ(machine.clock.due_ms(stamp, INT64_MAX), INT64_MAX);
  machine.clock.set_grace(0);
  machine.clock.set_grace(kDay);
  EXPECT_TRUE(machine.clock.is_older(stamp, kWeek));
}

TEST(AgeClock, AWaitCountsUptimeAndIsNotExtendedByALaterGap) {
  Machine machine;
  const std::int64_t stamp = machine.stamp();
  machine.jump(8 * kDay);
  machine.run(10 * kHour);
  machine.restart(20 * kHour);
  machine.restart(kDecade);
  EXPECT_EQ(machine.left_ms(stamp, kWeek), 14 * kHour);
  EXPECT_EQ(machine.left_ms(stamp, 2 * kWeek), kDay);
}

TEST(AgeClock, AWrongClockInTheWaitOfARealGapChangesNothing) {
  for (const std::int64_t error_ms : {kDecade, -kDecade, kHour, -kHour}) {
    Machine machine;
    const std::int64_t before = machine.stamp();
    machine.restart(8 * kDay);
    machine.jump(error_ms);
    const std::int64_t meanwhile = machine.stamp();
    machine.run(kMinute);
    machine.jump(-error_ms);
    EXPECT_EQ(machine.left_ms(before, kWeek), kDay - kMinute) << error_ms;
    EXPECT_EQ(machine.left_ms(meanwhile, kWeek), kWeek - kMinute) << error_ms;
  }
}

TEST(AgeClock, ACorrectionOfLessThanADayAcrossARestartIsNotTakenForDowntime) {
  Machine machine;
  machine.jump(-8 * kHour);
  const std::int64_t slow_stamp = machine.clock.now_ms();
  machine.restart(10 * kMinute);
  EXPECT_EQ(machine.stamp(), machine.clock.now_ms() + 8 * kHour);
  machine.restart(8 * kHour);
  EXPECT_EQ(machine.stamp(), machine.clock.now_ms());
  EXPECT_EQ(machine.left_ms(slow_stamp, kHour), 50 * kMinute);
}

TEST(AgeClock, ALongerDowntimeDoesNotHideTheCorrectionOfASlowClock) {
  Machine machine;
  machine.jump(-2 * kHour);
  const std::int64_t slow_stamp = machine.clock.now_ms();
  machine.restart(5 * kHour);
  EXPECT_EQ(machine.left_ms(slow_stamp, 4 * kHour), kHour);
  EXPECT_TRUE(machine.clock.state().jumps.empty());
}

TEST(AgeClock, ACorrectedSetbackKeepsOlderRecordsNoLongerThanTheGracePeriod) {
  Machine machine;
  const std::int64_t stamp = machine.stamp();
  machine.run(6 * kDay);
  machine.jump(-6 * kDay);
  machine.jump(6 * kDay);
  machine.run(kDay + 1);
  EXPECT_TRUE(machine.clock.is_older(stamp, kWeek));
}

TEST(AgeClock, TimestampsOfAClockThatWasAheadBeyondTheWaitStillExpire) {
  Machine machine;
  machine.jump(kDecade);
  machine.run(kWeek);
  const std::int64_t stamp = machine.stamp();
  machine.jump(-kDecade);
  machine.run(2 * kDay);
  EXPECT_EQ(machine.stamp(), machine.clock.now_ms());
  EXPECT_EQ(machine.left_ms(stamp, kWeek), 5 * kDay);
  EXPECT_EQ(machine.left_ms(machine.stamp() + kHour, kWeek), kWeek + kHour) << "another machine's skew";
}

TEST(AgeClock, AJumpThatOvershootsASetbackGetsItsWholeWait) {
  for (const bool is_direct : {true, false}) {
    Machine machine;
    machine.jump(-30 * kHour);
    machine.run(2 * kHour);
    const std::int64_t stamp = machine.stamp();
    if (!is_direct) machine.jump(kDecade);
    machine.jump(40 * kHour - (is_direct ? 0 : kDecade));
    EXPECT_EQ(machine.left_ms(stamp, kHour), kHour);
    EXPECT_EQ(machine.clock.wait_left_ms(), kDay);
  }
}

TEST(AgeClock, EndlessJumpsTakeBoundedSpaceAndExpireNothingEarly) {
  Machine machine;
  std::vector<std::int64_t> stamps;
  for (std::size_t step = 0; step < 500; ++step) {
    stamps.push_back(machine.stamp());
    machine.jump(2 * kWeek);
    machine.run(10 * kMinute);
    ASSERT_LE(machine.clock.state().jumps.size(), kClockJumpsMax);
    if (step < 160) continue;
    ASSERT_FALSE(machine.clock.is_older(stamps[step - 142], kWeek));
    ASSERT_TRUE(machine.clock.is_older(stamps[step - 160], kWeek));
  }
}

class Draws {
 public:
  explicit Draws(std::uint64_t seed) : random_(seed) {}
  std::int64_t below(std::int64_t end) {
    return static_cast<std::int64_t>(random_() % static_cast<std::uint64_t>(end));
  }
  bool coin() { return below(2) == 0; }
  std::int64_t duration_ms() { return std::array{kMinute, kHour, kDay, kWeek}.at(random_() % 4); }

 private:
  std::mt19937_64 random_;
};

// The model keeps no timestamps: an age is the uptime since the birth, plus the later gaps whose wait is over.
TEST(AgeClock, RandomGapsFollowTheRuleExactly) {
  struct Event {
    std::int64_t stamp_ms, uptime_ms, gap_ms;
  };
  for (std::uint64_t seed = 0; seed < 200; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    Draws draws(seed);
    const std::int64_t grace_ms = draws.below(5) == 0 ? 0 : draws.duration_ms();
    Machine machine(grace_ms);
    std::vector<Event> events;
    for (std::int64_t uptime_ms = 0; events.size() < 40;) {
      const bool restarts = draws.coin();
      const std::int64_t gap_ms = draws.coin() ? 0 : (restarts ? kDay : kMinute) + 1 + draws.below(draws.duration_ms());
      events.push_back({machine.stamp(), uptime_ms, gap_ms});
      machine.shift(gap_ms, restarts);
      const std::int64_t run_ms = draws.below(draws.duration_ms() / 4);
      machine.run(run_ms);
      uptime_ms += run_ms;

      const std::int64_t retention_ms = draws.duration_ms();
      const std::int64_t cutoff_ms = machine.clock.cutoff_ms(retention_ms, machine.clock.now_ms());
      std::int64_t counted_ms = 0;
      for (auto each = events.rbegin(); each != events.rend(); ++each) {
        if (uptime_ms - each->uptime_ms >= std::min(grace_ms, retention_ms)) counted_ms += each->gap_ms;
        const bool is_expired = uptime_ms - each->uptime_ms + counted_ms > retention_ms;
        ASSERT_EQ(machine.clock.is_older(each->stamp_ms, retention_ms), is_expired);
        ASSERT_EQ(each->stamp_ms < cutoff_ms, is_expired);
      }
    }
  }
}

/// Things are stamped by the broker, by the machine's wall clock and by a producer whose clock is right.
class WrongClockRun {
 public:
  explicit WrongClockRun(std::uint64_t seed) : draws_(seed) {}

  /// Returns whether a wait outlasted the correction.
  bool run_episode() {
    const bool is_huge = draws_.coin();
    const std::int64_t size_ms = is_huge ? ++huge_errors_ * kDecade / 2 : 2 * kDay + draws_.below(kWeek);
    if (!is_huge) late_ms_max_ += size_ms;  // its timestamps can be mistaken for right ones
    const bool is_slow = draws_.coin();
    wall_slack_ms_ = is_slow && !is_huge && retention_ms_ > kDay ? size_ms : 0;
    downtimes_ms_ = is_slow && retention_ms_ > kDay ? kHour : 0;
    set_error(is_slow ? -size_ms : size_ms);
    for (int step = 0; step < 3; ++step) pass(draws_.below(std::min(retention_ms_, kDay) / 3));
    set_error(0);
    const bool has_wait = !machine_.clock.state().jumps.empty();
    for (int step = 0; step < 4; ++step) pass(draws_.below(retention_ms_));
    return has_wait;
  }

 private:
  struct Thing {
    std::int64_t stamp_ms, born_ms;
    std::int64_t early_ms_max;  // a small correction of a slow clock lasts only for the grace period
  };
  std::int64_t true_ms() const { return machine_.clock.now_ms() - error_ms_; }

  void set_error(std::int64_t error_ms) {
    const bool restarts = draws_.coin();
    const std::int64_t downtime_ms = restarts ? draws_.below(std::min(retention_ms_, kHour)) : 0;
    machine_.shift(error_ms - error_ms_ + downtime_ms, restarts);
    error_ms_ = error_ms;
    late_ms_max_ += downtime_ms;
  }

  void pass(std::int64_t duration_ms) {
    const std::int64_t missed_ms = error_ms_ != 0 ? downtimes_ms_ : 0;
    things_.push_back({true_ms(), true_ms(), 0});
    things_.push_back({machine_.stamp(), true_ms(), missed_ms});
    things_.push_back({machine_.clock.now_ms(), true_ms(), error_ms_ != 0 ? wall_slack_ms_ : 0});
    machine_.run(duration_ms);
    if (draws_.coin()) machine_.restart(0);
    const AgeClock& clock = machine_.clock;
    for (const Thing& thing : things_) {
      const std::int64_t overdue_ms = true_ms() - thing.born_ms - retention_ms_;
      const bool is_expired = clock.is_older(thing.stamp_ms, retention_ms_);
      ASSERT_TRUE(!is_expired || overdue_ms > -thing.early_ms_max) << "early by " << -overdue_ms;
      ASSERT_TRUE(is_expired || overdue_ms <= late_ms_max_ || error_ms_ != 0) << "late by " << overdue_ms;
      ASSERT_TRUE(is_expired || clock.keeps_slow_stamps(retention_ms_) ||
                  thing.stamp_ms >= clock.cutoff_ms(retention_ms_, clock.now_ms()));
    }
  }

  Draws draws_;
  Machine machine_;
  std::int64_t retention_ms_ = draws_.duration_ms();
  std::int64_t error_ms_ = 0;
  std::int64_t huge_errors_ = 0;
  std::int64_t late_ms_max_ = 0;
  std::int64_t wall_slack_ms_ = 0;
  std::int64_t downtimes_ms_ = 0;
  std::vector<Thing> things_;
};

TEST(AgeClock, RandomWrongClocksThatAreCorrectedInTimeExpireNothingEarlyAndLeaveNoWait) {
  for (std::uint64_t seed = 0; seed < 300 && !HasFailure(); ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    WrongClockRun run(seed);
    for (int episode = 0; episode < 4 && !HasFailure(); ++episode) EXPECT_FALSE(run.run_episode());
  }
}

}  // namespace
}  // namespace braid::storage::age_clock_test

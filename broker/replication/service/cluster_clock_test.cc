#include "broker/replication/service/cluster_clock.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>

#include "storage/clock/cleaner_state.h"

namespace braid::broker::cluster_clock_test {
namespace {

using storage::AgeClock;

constexpr std::int64_t kSecond = 1000;
constexpr std::int64_t kMinute = 60 * kSecond;
constexpr std::int64_t kHour = 60 * kMinute;
constexpr std::int64_t kDay = 24 * kHour;
constexpr std::int64_t kWrittenAt = 1'700'000'000'000;

/// Three brokers that have run since kWrittenAt. A restart passes the clock through its stored format.
class ClusterClockTest : public testing::Test {
 protected:
  struct Machine {
    std::int64_t error_ms = 0;
    protocol::Bytes saved = {};
    AgeClock ages = {};
    std::optional<ClusterClock> clock = {};  // while it runs
    bool is_suspended = false;
    bool is_holding = false;
  };

  void SetUp() override {
    cluster_.level = kSupportedFeatureLevel;
    for (const BrokerId id : {1, 2, 3}) start(id);
    pass(kMinute);
  }

  void start(BrokerId id) {
    Machine& machine = machines_[id];
    const protocol::WallTime wall{now_ms_ + machine.error_ms};
    machine.ages = machine.saved.empty()
                       ? AgeClock(wall)
                       : AgeClock(storage::CleanerState::decode(machine.saved).value().clock, wall, {});
    if (machine.saved.empty()) machine.ages.await_peers();
    machine.ages.set_grace(kDay);
    machine.clock.emplace(id, machine.ages);
    cluster_.brokers[id].status.alive = true;
  }
  void stop(BrokerId id) {
    machines_[id].saved = storage::CleanerState{machines_[id].ages.state()}.encode();
    machines_[id].clock.reset();
    cluster_.brokers[id].status.alive = false;
  }
  void empty(BrokerId id) { machines_[id].saved.clear(); }
  void stop_all_for(std::int64_t duration_ms) {
    for (const BrokerId id : {1, 2, 3}) stop(id);
    pass(duration_ms);
  }

  /// Afterwards, each running broker reports to the others.
  void pass(std::int64_t duration_ms) {
    now_ms_ += duration_ms;
    const auto runs = [](const Machine& machine) { return machine.clock && !machine.is_suspended; };
    for (auto& [id, each] : machines_)
      if (runs(each))
        each.ages.advance({now_ms_ + each.error_ms}, each.ages.instant() + std::chrono::milliseconds(duration_ms));
    for (auto& [sender, from] : machines_) {
      const auto report = runs(from) ? from.clock->tick(from.ages, cluster_, from.is_holding) : std::nullopt;
      for (auto& [id, to] : machines_)
        if (report && id != sender && runs(to)) to.clock->receive(to.ages, cluster_, sender, *report);
    }
  }

  const AgeClock& ages(BrokerId id) { return machines_[id].ages; }
  bool expires(BrokerId id) { return ages(id).is_older(kWrittenAt, kDay); }

  std::int64_t now_ms_ = kWrittenAt;
  ClusterImage cluster_;
  std::map<BrokerId, Machine> machines_;
};

TEST_F(ClusterClockTest, ANewClusterDoesNotWait) {
  for (const BrokerId id : {1, 2, 3}) EXPECT_EQ(ages(id).gap_ms(), 0) << id;
}

TEST_F(ClusterClockTest, ABrokerThatReturnsWithAFastClockStopsWaitingWhenThatIsCorrected) {
  stop(3);
  pass(2 * kDay);
  machines_[3].error_ms = 30 * kHour;
  start(3);
  pass(kSecond);
  EXPECT_FALSE(expires(3));
  machines_[3].error_ms = 0;
  pass(kSecond);
  EXPECT_TRUE(expires(3));
}

TEST_F(ClusterClockTest, ABrokerThatReturnedWithAFastClockWaitsWhenThatJumpsAheadAgain) {
  stop(3);
  pass(2 * kDay);
  machines_[3].error_ms = 30 * kHour;
  start(3);
  const std::int64_t wrong_stamp_ms = ages(3).stamp().milliseconds;
  pass(kSecond);
  machines_[3].error_ms = 0;
  pass(kSecond);
  EXPECT_EQ(ages(3).stamp().milliseconds, ages(3).now_ms());
  EXPECT_EQ(ages(3).due_ms(wrong_stamp_ms, kDay), wrong_stamp_ms - 30 * kHour + kDay);

  machines_[3].error_ms = 30 * kHour;
  pass(kSecond);
  EXPECT_EQ(ages(3).gap_ms(), 30 * kHour);
}

TEST_F(ClusterClockTest, AFastClockThatIsCorrectedInTheClustersWaitLeavesALaterGapItsWholeWait) {
  for (const bool is_outage : {false, true}) {
    stop_all_for(50 * kHour);
    machines_[3].error_ms = 30 * kHour;
    for (const BrokerId id : {1, 2, 3}) start(id);
    pass(kSecond);
    machines_[3].error_ms = 0;
    pass(kHour);
    EXPECT_EQ(ages(3).state().jumps, ages(1).state().jumps);

    if (is_outage) {
      stop_all_for(50 * kHour);
      for (const BrokerId id : {1, 2, 3}) start(id);
    } else {
      machines_[3].error_ms = 30 * kHour;
    }
    pass(kSecond);
    EXPECT_EQ(ages(3).wait_left_ms(), kDay - (is_outage ? kSecond : 0)) << is_outage;
    machines_[3].error_ms = 0;
    pass(kSecond);
    pass(2 * kDay);
  }
}

TEST_F(ClusterClockTest, ClocksThatAreSetBackTogetherDoNotConfirmEachOther) {
  stop_all_for(50 * kHour);
  for (const BrokerId id : {1, 2, 3}) start(id);
  pass(kHour);
  for (auto& [id, machine] : machines_) machine.error_ms = -10 * kHour;
  pass(kSecond);
  for (const BrokerId id : {1, 2, 3}) EXPECT_EQ(ages(id).stamp().milliseconds, now_ms_) << id;
}

TEST_F(ClusterClockTest, ACorrectedClockDoesNotMakeAWitnessOfAPeerThatStartedLater) {
  stop_all_for(2 * kDay);
  for (const BrokerId id : {1, 2}) start(id);
  pass(kDay + kHour);
  machines_[3].error_ms = 3 * kDay;
  start(3);
  pass(kSecond);
  machines_[3].error_ms = 0;
  pass(kSecond);
  EXPECT_GT(ages(3).gap_ms(), 0);
}

TEST_F(ClusterClockTest, AnEmptiedBrokerJoinsTheRestOfItsPeersWait) {
  stop_all_for(2 * kDay);
  empty(3);
  start(1);
  start(2);
  pass(3 * kHour);
  start(3);
  EXPECT_FALSE(expires(3));
  pass(kSecond);
  EXPECT_EQ(ages(3).wait_left_ms(), ages(1).wait_left_ms());
  stop(3);
  start(3);
  pass(20 * kHour);
  for (const BrokerId id : {1, 2, 3}) EXPECT_FALSE(expires(id)) << id;
  pass(kHour);
  for (const BrokerId id : {1, 2, 3}) EXPECT_TRUE(expires(id)) << id;
}

TEST_F(ClusterClockTest, EmptiedBrokersVouchForNobodyEvenAfterARestart) {
  stop_all_for(2 * kDay);
  for (const BrokerId id : {1, 2}) {
    empty(id);
    start(id);
  }
  pass(kHour);
  stop(1);
  start(1);
  pass(kSecond);
  EXPECT_FALSE(expires(1) || expires(2));
  start(3);
  pass(kSecond);
  for (const BrokerId id : {1, 2, 3}) EXPECT_EQ(ages(id).gap_ms(), 2 * kDay + kHour + kSecond) << id;
}

TEST_F(ClusterClockTest, AnEmptiedBrokerTakesOverNoPeersOwnJump) {
  stop_all_for(2 * kDay);
  machines_[2].error_ms = -kHour;
  start(1);
  start(2);
  pass(3 * kHour);
  machines_[2].error_ms = 0;
  pass(kSecond);
  empty(3);
  start(3);
  pass(kSecond);
  EXPECT_GT(ages(2).wait_left_ms(), ages(1).wait_left_ms());
  EXPECT_EQ(ages(3).state().jumps, ages(1).state().jumps);
}

TEST_F(ClusterClockTest, TheJumpOfAnEmptiedBrokerDoesNotStandInForTheGapOfTheCluster) {
  stop_all_for(2 * kDay);
  machines_[2].error_ms = -5 * kMinute;
  for (const BrokerId id : {2, 3}) {
    empty(id);
    start(id);
  }
  pass(kSecond);
  machines_[2].error_ms = 0;
  pass(kSecond);
  pass(kSecond);
  EXPECT_FALSE(expires(2) || expires(3));
}

TEST_F(ClusterClockTest, PeersThatHaveLostTheirSavedClocksEndNoWait) {
  stop_all_for(2 * kDay);
  for (const BrokerId id : {1, 2, 3}) {
    empty(id);
    machines_[id].is_holding = id != 3;
    start(id);
  }
  pass(kSecond);
  EXPECT_FALSE(expires(3));
}

TEST_F(ClusterClockTest, AnEmptiedBrokerJoinsTheWaitOfPeersThatWereAllRestored) {
  stop_all_for(2 * kDay);
  empty(3);
  for (const BrokerId id : {1, 2, 3}) start(id);
  for (const BrokerId id : {1, 2}) machines_[id].ages.await_peers();
  pass(kSecond);
  for (const BrokerId id : {1, 2, 3}) EXPECT_EQ(ages(id).gap_ms(), 2 * kDay) << id;
}

TEST_F(ClusterClockTest, ABrokerThatWasAwayAloneHasNoGapAndPassesNoneOn) {
  stop(1);
  stop(2);
  empty(2);
  pass(2 * kDay);
  start(1);
  start(2);
  EXPECT_FALSE(expires(1) || expires(2));
  pass(kSecond);
  EXPECT_TRUE(expires(1) && expires(2));
}

TEST_F(ClusterClockTest, APeerThatStillWaitsOrWasAwayTooIsNoWitness) {
  stop_all_for(2 * kDay);
  start(1);
  pass(kDay + kSecond);
  start(2);
  pass(kSecond);
  EXPECT_TRUE(expires(1));
  EXPECT_FALSE(expires(2));

  stop(2);
  pass(2 * kDay);
  machines_[1].error_ms = machines_[2].error_ms = kDay;
  start(2);
  pass(kSecond);
  EXPECT_GT(ages(2).gap_ms(), 0) << "both clocks have jumped";
}

TEST_F(ClusterClockTest, AWitnessOfTheLastAbsenceAlsoEndsAnEarlierWait) {
  stop_all_for(2 * kDay);
  for (const BrokerId id : {1, 2, 3}) start(id);
  pass(kHour);
  stop(3);
  pass(2 * kDay);
  start(3);
  pass(kSecond);
  EXPECT_EQ(ages(3).gap_ms(), 0);
}

TEST_F(ClusterClockTest, AClockThatIsAheadKeepsItsWaitAndAffectsNobodyElse) {
  stop(2);
  stop(3);
  empty(3);
  machines_[1].error_ms = 2 * kDay;
  start(3);
  pass(kSecond);
  EXPECT_TRUE(ages(3).awaits_peers());
  start(2);
  pass(kSecond);
  EXPECT_FALSE(expires(1));
  EXPECT_EQ(ages(2).gap_ms() + ages(3).gap_ms(), 0);
}

TEST_F(ClusterClockTest, AnEmptiedBrokerWithAClockThatIsAheadExpiresNothing) {
  stop(3);
  empty(3);
  machines_[3].error_ms = 2 * kDay;
  start(3);
  pass(kHour);
  EXPECT_FALSE(expires(3));
  machines_[3].error_ms = 0;
  pass(kSecond);
  EXPECT_EQ(ages(3).gap_ms(), 0);
}

TEST_F(ClusterClockTest, AnEmptiedBrokerWhoseFastClockWasCorrectedWaitsAfterALaterOutage) {
  stop(3);
  empty(3);
  machines_[3].error_ms = 30 * kHour;
  start(3);
  pass(kSecond);
  machines_[3].error_ms = 0;
  pass(kSecond);
  stop_all_for(50 * kHour);
  start(3);
  EXPECT_FALSE(expires(3));
}

TEST_F(ClusterClockTest, ASuspendedMachineHasNoGapButACorrectedSlowClockHas) {
  machines_[1].is_suspended = true;
  pass(2 * kDay);
  machines_[1].is_suspended = false;
  pass(kSecond);
  EXPECT_TRUE(expires(1));

  machines_[2].error_ms = -kHour;
  pass(kSecond);
  pass(2 * kDay);  // until the setback is forgotten
  machines_[2].error_ms = 0;
  pass(kSecond);
  EXPECT_EQ(ages(2).gap_ms(), kHour);
}

TEST_F(ClusterClockTest, NothingIsSentWhileAnEarlierReleaseMayRun) {
  cluster_.level = FeatureLevel::kBrokerUser;
  stop(1);
  pass(2 * kDay);
  start(1);
  pass(kSecond);
  EXPECT_FALSE(expires(1));
}

}  // namespace
}  // namespace braid::broker::cluster_clock_test

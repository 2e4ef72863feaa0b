#include "tools/bench/report/rounds.h"

#include <gtest/gtest.h>

namespace braid::bench::rounds_test {

TEST(Rounds, AReadFromTheWrongPlaceIsRepeatedAndFinallyMarked) {
  for (const auto& [source, wrong] : {std::pair(ReadSource::kPageCache, 0.4), std::pair(ReadSource::kDisk, 0.6)}) {
    EXPECT_EQ(decide_round(source, wrong, 1), RoundDecision::kRepeat);
    EXPECT_EQ(decide_round(source, wrong, kRoundAttemptsMax - 1), RoundDecision::kRepeat);
    EXPECT_EQ(decide_round(source, wrong, kRoundAttemptsMax), RoundDecision::kMark);
  }
}

TEST(Rounds, AReadFromTheRightPlaceIsKeptAtAnyAttempt) {
  for (const int attempt : {1, kRoundAttemptsMax}) {
    EXPECT_EQ(decide_round(ReadSource::kPageCache, 0.05, attempt), RoundDecision::kKeep);
    EXPECT_EQ(decide_round(ReadSource::kDisk, 0.95, attempt), RoundDecision::kKeep);
    EXPECT_EQ(decide_round(ReadSource::kDisk, 4, attempt), RoundDecision::kKeep) << "read-ahead adds bytes";
    EXPECT_EQ(decide_round(ReadSource::kAny, 0.5, attempt), RoundDecision::kKeep);
  }
}

TEST(Rounds, OnlyALargeChangeOfTheMachineMarksARound) {
  constexpr Probe kUsual{.disk = 800, .memory = 4000, .loopback = 5000};
  EXPECT_EQ(machine_change(kUsual, {.disk = 500, .memory = 6000, .loopback = 3000}), "");
  EXPECT_EQ(machine_change(kUsual, {.disk = 80, .memory = 4000, .loopback = 5000}),
            "the disk went from 800 to 80 MiB/s");
  EXPECT_EQ(machine_change({.disk = 800, .memory = 200, .loopback = 2500}, kUsual),
            "memory went from 200 to 4,000 MiB/s and loopback went from 2,500 to 5,000 MiB/s");
}

TEST(Rounds, TheLoadWarningSaysWhatToDo) {
  EXPECT_EQ(load_warning(0.2, 0.25), "");
  EXPECT_TRUE(load_warning(1.84, 0.25).ends_with("used 1.8 cores. Stop them to compare speeds."));
}

}  // namespace braid::bench::rounds_test

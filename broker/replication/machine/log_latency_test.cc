#include "broker/replication/machine/log_latency.h"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <optional>

namespace braid::broker::log_latency_test {

using namespace std::chrono_literals;
using std::chrono::milliseconds;

struct TimedLog {
  static constexpr milliseconds kTick = 10ms;

  /// Writes again and again. Returns how long it took until is_slow() changed, or `time` if it did not.
  milliseconds run(milliseconds time, milliseconds wait, double shared_part = 1) {
    const bool was_slow = is_slow();
    for (milliseconds passed = kTick; passed < time; passed += kTick) {
      waited += kTick;
      if (waited >= wait) {
        ++reached.value;
        waited = {};
      }
      latency.advance({reached, storage::LogPosition{reached.value + 1}, shared_part}, kTick,
                      {peer, is_peer_active ? peer : std::nullopt}, 3s);
      if (is_slow() != was_slow) return passed;
    }
    return time;
  }
  bool is_slow() const { return latency.slow().count() > 0; }

  LogLatency latency;
  std::optional<LogLatency::Duration> peer = 10ms;
  bool is_peer_active = true;
  storage::LogPosition reached;
  milliseconds waited{0};
};

TEST(LogLatency, ALogIsSlowOnlyIfItsWaitsAreLongAndMuchLongerThanAPeers) {
  struct Case {
    const char* name;
    milliseconds wait;
    std::optional<milliseconds> peer;
    double shared_part;
    bool is_slow;
  };
  for (const Case& each :
       {Case{"fsyncs of 2 s", 2s, 10ms, 1, true}, Case{"fsyncs of 300 ms", 300ms, 10ms, 1, true},
        Case{"fsyncs of 100 ms", 100ms, 1ms, 1, false}, Case{"a slow peer", 2s, 600ms, 1, false},
        Case{"idle peers", 2s, std::nullopt, 1, false}, Case{"mostly a copy", 2s, 10ms, 0.05, false},
        Case{"half of it a copy", 2s, 10ms, 0.5, true}, Case{"one hung fsync", 1h, 10ms, 1, false}}) {
    TimedLog log;
    log.peer = each.peer;
    EXPECT_EQ(log.run(60s, each.wait, each.shared_part) < (each.is_slow ? 5s : 60s), each.is_slow) << each.name;
  }
}

TEST(LogLatency, APeerThatWasFastOnlyEarlierMakesNoLogSlow) {
  TimedLog log;
  log.is_peer_active = false;
  EXPECT_EQ(log.run(10s, 2s), 10s);
  log.is_peer_active = true;
  EXPECT_LT(log.run(10s, 2s), 1s);
}

TEST(LogLatency, ASlowLogReportsItsRecoveryWithinASecondAndARelapseAtOnce) {
  TimedLog log;
  log.run(10s, 2s);
  log.run(2s, 2s);
  log.run(400ms, 20ms);
  EXPECT_GE(log.latency.recent(), 1s);
  log.run(400ms, 20ms);
  EXPECT_TRUE(log.is_slow());
  EXPECT_EQ(log.latency.recent(), 20ms);
  log.run(200ms, 2s);
  EXPECT_GE(log.latency.recent(), 1s);
}

TEST(LogLatency, ALogThatIsNotSlowKeepsReportingALongWait) {
  TimedLog log;
  log.run(1500ms, 1s);
  log.run(1s, 20ms);
  EXPECT_FALSE(log.is_slow());
  EXPECT_GT(log.latency.recent(), 900ms);
}

TEST(LogLatency, AWaitThatTurnsOutToHaveWrittenAMoveDoesNotCount) {
  LogLatency latency;
  for (std::int64_t position = 0; position < 20; ++position) {
    const LogLatency::Sample waiting{storage::LogPosition{position}, storage::LogPosition{position + 1}};
    latency.advance({waiting.reached, waiting.awaited, 0.01}, 10ms, {10ms, 10ms}, 3s);
    latency.advance(waiting, 1s, {10ms, 10ms}, 3s);
    ASSERT_EQ(latency.slow(), 0ms);
  }
}

TEST(LogLatency, OccasionalPausesDoNotAddUp) {
  TimedLog log;
  for (int pause = 0; pause < 20; ++pause) {
    log.run(2s, 2s);
    log.run(10s, 10ms);
    ASSERT_FALSE(log.is_slow());
  }
}

TEST(LogLatency, ALogReturnsAfterALongerTimeWhichDoublesWithEachRelapse) {
  TimedLog log;
  for (const milliseconds hold : {15s, 30s, 60s}) {
    log.run(1min, 2s);
    ASSERT_TRUE(log.is_slow());
    EXPECT_EQ(log.run(2min, 200ms), 2min) << "it is just below the threshold";
    const milliseconds time = log.run(2min, 10ms);
    EXPECT_GT(time, hold);
    EXPECT_LT(time, hold + 7s);
  }
  log.run(11min, 10ms);
  log.run(1min, 2s);
  EXPECT_LT(log.run(2min, 10ms), 22s) << "the relapses are forgotten";
}

}  // namespace braid::broker::log_latency_test

#include "broker/runtime/turn_meter.h"

#include <gtest/gtest.h>

#include "broker/runtime/mailbox.h"
#include "broker/runtime/spawn.h"

namespace braid::broker::turn_meter_test {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

/// A thread whose clocks move only when the test says so.
struct MeteredThread final : protocol::Clock {
  MeteredThread() { meter.start(); }

  protocol::Instant now() const override { return protocol::Instant(passed); }
  protocol::WallTime wall_now() const override { return {}; }
  void compute(TurnMeter::Duration time) {
    passed += time;
    cpu_time += time;
  }
  void turn(TurnMeter::Duration idle, TurnMeter::Duration busy) {
    passed += idle;
    compute(busy);
    meter.turn_ended();
  }

  TurnMeter::Duration passed{0};
  TurnMeter::Duration cpu_time{0};
  int cpu_time_reads = 0;
  TurnMeter meter{*this, [this] {
                    ++cpu_time_reads;
                    return cpu_time;
                  }};
};

TEST(TurnMeter, ShortTurnsDoNotAddUpAndShareOneSystemCall) {
  MeteredThread thread;
  for (int i = 0; i < 10'000; ++i) thread.turn({}, microseconds(10));
  EXPECT_EQ(thread.meter.statistics().longest, TurnMeter::kResolution);
  EXPECT_EQ(thread.cpu_time_reads, 101);
}

TEST(TurnMeter, IdleTimeDoesNotCountAndALongTurnIsShownForOneToTwoMinutes) {
  MeteredThread thread;
  thread.turn(seconds(50), milliseconds(30));
  thread.turn(seconds(65), milliseconds(2));
  EXPECT_EQ(thread.meter.statistics().longest, milliseconds(30));
  thread.turn(seconds(10), milliseconds(1));
  EXPECT_EQ(thread.meter.statistics().longest, milliseconds(2));
  thread.turn(seconds(600), milliseconds(1));
  EXPECT_EQ(thread.meter.statistics().longest, milliseconds(1));
  EXPECT_EQ(thread.meter.statistics().long_count, 1U);
}

TEST(TurnMeter, EachHandlerOfALoopIsATurn) {
  MeteredThread thread;
  boost::asio::io_context loop;
  for (const int time_ms : {25, 40, 15, 15})
    post_to(loop, [&thread, time_ms] { thread.compute(milliseconds(time_ms)); });
  Mailbox::run_loop(loop, &thread.meter);
  EXPECT_EQ(thread.meter.statistics().longest, milliseconds(40));
  EXPECT_EQ(thread.meter.statistics().long_count, 2U);
}

}  // namespace
}  // namespace braid::broker::turn_meter_test

#include "broker/runtime/age_clock.h"

#include <gtest/gtest.h>

namespace braid::broker::age_clock_test {
namespace {

class SetClock final : public protocol::Clock {
 public:
  protocol::Instant now() const override { return instant; }
  protocol::WallTime wall_now() const override { return wall; }
  void pass(std::int64_t milliseconds) {
    instant += std::chrono::milliseconds(milliseconds);
    wall.milliseconds += milliseconds;
  }
  protocol::Instant instant{std::chrono::hours(1)};
  protocol::WallTime wall{1'000'000};
};

TEST(AgeClock, GoesOnWhereverTheWallClockIsSet) {
  SetClock clock;
  const AgeClock ages(clock);
  clock.pass(5);
  EXPECT_EQ(ages.now().milliseconds, 1'000'005);
  for (const std::int64_t jump_ms : {1'000'000'000, -2'000'000'000, -1}) {
    const protocol::WallTime before = ages.now();
    clock.wall.milliseconds += jump_ms;
    EXPECT_EQ(ages.now(), before) << jump_ms;
    clock.pass(5);
    EXPECT_EQ(ages.now().milliseconds, before.milliseconds + 5) << jump_ms;
  }
}

}  // namespace
}  // namespace braid::broker::age_clock_test

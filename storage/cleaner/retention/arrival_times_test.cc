// The age and lag settings with timestamps that are missing, in the future, or out of order.
#include <gtest/gtest.h>

#include "storage/testing/cleaned_store.h"

namespace braid::storage {
namespace {
namespace arrival_times_test {

constexpr std::int64_t kHourMs = 3'600'000;
constexpr std::int64_t kMinuteMs = 60'000;

class OddTimestamps : public CleanedStoreTest {
 protected:
  static std::int64_t undated() { return protocol::kNoTimestamp; }
  std::int64_t far_ahead() const { return world.wall_ms + 1000 * kHourMs; }
};
INSTANTIATE_TEST_SUITE_P(Layouts, OddTimestamps, testing::ValuesIn(kTestLayouts), layout_test_name);

TEST_P(OddTimestamps, MaximumLagHoldsWhateverTheFirstRecordSays) {
  int topic = 0;
  for (const std::int64_t retention_ms : {std::int64_t{-1}, 100 * kHourMs}) {
    for (const std::int64_t ahead_ms : {std::int64_t{0}, 50 * kMinuteMs, 1000 * kHourMs}) {
      world.create(++topic, {{.retention = {.ms = retention_ms}, .compacts = true, .compaction_lag_ms_max = kHourMs}});
      for (std::size_t round = 1; round <= 2; ++round) {
        SCOPED_TRACE(testing::Message() << retention_ms << " " << ahead_ms << " " << round);
        world.append(topic, {{"k", "old", ahead_ms == 0 ? undated() : world.wall_ms + ahead_ms}});
        world.clean();
        world.clean(kHourMs - 1);
        world.append(topic, {{"k", "new"}});
        world.clean();
        EXPECT_EQ(world.consume(topic).size(), round + 1);
        world.clean(1);
        EXPECT_EQ(world.consume(topic), world.latest(topic, true));
      }
    }
  }
}

TEST_P(OddTimestamps, MaximumLagHoldsForAnUndatedRecordFromBeforeARestart) {
  world.create(1, {{.compacts = true, .compaction_lag_ms_max = kHourMs}});
  world.append(1, {{"k", "old", undated()}});
  world.append(1, {{"k", "new"}});
  restart();
  world.clean(kHourMs - 1);
  world.append(1, {{"k", "newer"}});
  world.clean(1);
  expect_contents(1, world.latest(1, true));
}

TEST_P(OddTimestamps, AnUndatedRecordDoesNotTakeTheAgeOfItsNeighbours) {
  world.create(1, {{.retention = {.ms = kHourMs}}});
  world.create(2, {{.compacts = true, .compaction_lag_ms_min = kHourMs, .segment_ms = 1}});
  for (const int topic : {1, 2}) {
    world.append(topic, {{"k", "ancient", world.wall_ms - 100 * kHourMs}});
    for (int i = 0; i < 2; ++i) world.append(topic, {{"k", "fresh", undated()}});
  }
  world.clean();
  restart();
  world.clean(kHourMs - 1);
  expect_contents(1, world.appended_from(1, 1));
  expect_contents(2, world.appended[2]);
  world.clean(2);
  expect_contents(2, world.latest(2, true));
  world.clean(kHourMs / 16);
  expect_contents(1, {});
}

TEST_P(OddTimestamps, AStreamOfThemExpiresOnTime) {
  for (const int topic : {1, 2, 3}) world.create(topic, {{.retention = {.ms = 200 * kMinuteMs}}});
  for (std::int64_t minute = 1; minute <= 450; ++minute) {
    world.append(1, {{"k", "v", undated()}});
    world.append(2, {{"k", "v", far_ahead()}});
    world.append(3, {{"k", "v", minute % 2 == 0 ? undated() : world.wall_ms + kMinuteMs}});
    world.clean(kMinuteMs);
    for (const int topic : {1, 2, 3}) {
      const std::int64_t kept = minute - world.view(topic).start.value;
      ASSERT_GE(kept, std::min<std::int64_t>(minute, 200)) << "topic " << topic;
      ASSERT_LE(kept, 215 + 200 / 16) << "topic " << topic;
    }
  }
}

}  // namespace arrival_times_test
}  // namespace
}  // namespace braid::storage

#include <gtest/gtest.h>

#include "storage/testing/cleaned_store.h"

namespace braid::storage {
namespace {
namespace retention_test {

constexpr std::int64_t kHourMs = 3'600'000;
constexpr std::int64_t kTenYearsMs = kHourMs * 24 * 3650;

using TopicRetention = CleanedStoreTest;
INSTANTIATE_TEST_SUITE_P(Layouts, TopicRetention, testing::ValuesIn(kTestLayouts), layout_test_name);

TEST_P(TopicRetention, DeletesExactlyTheExpiredBatchesAndEmptiesAnIdlePartition) {
  world.create(1, {{.retention_ms = 300}});
  world.create(2, std::nullopt);
  fill(2, 1, 10);
  fill(1, 100, 3000, 10);
  world.clean();
  expect_contents(1, world.appended_from(1, 70));
  world.clean(10);
  expect_contents(1, world.appended_from(1, 71));
  world.clean(1000);
  expect_contents(1, {});
  fill(1, 1, 10);
  expect_contents(1, world.appended_from(1, 100));
  expect_contents(2, world.appended[2]);
}

TEST_P(TopicRetention, NeverKeepsLessThanRetentionBytes) {
  world.create(1, CleaningPolicy{});
  fill(1, 100, 3000);
  const std::int64_t batch_bytes = world.view(1).size_bytes / 100;
  for (const auto& [limit, start] : {std::pair{60 * batch_bytes + 1, 39}, {60 * batch_bytes, 40}, {1, 99}, {0, 100}}) {
    world.policies[CleanedStore::topic_id(1)].retention_bytes = limit;
    restart();
    world.clean();
    expect_contents(1, world.appended_from(1, start));
  }
}

TEST_P(TopicRetention, SizeIsExactAfterDeleteRecordsInsideABatch) {
  world.create(1, CleaningPolicy{});
  for (int i = 0; i < 5; ++i) world.append(1, {{"a", "1"}, {"b", "2"}});
  ASSERT_TRUE(world.store->trim(world.id(1), Offset{5}).has_value());
  world.clean(0, 2);
  expect_contents(1, world.appended_from(1, 5));
}

TEST_P(TopicRetention, StopsAtTheLastStableOffset) {
  world.create(1, {{.retention_ms = 1}});
  fill(1, 10, 10);
  world.stable_end = Offset{4};
  world.clean(1000);
  expect_contents(1, world.appended_from(1, 4));
}

TEST_P(TopicRetention, FutureAndMissingTimestampsAgeFromWhenTheyWereFirstSeen) {
  for (const int topic : {1, 2}) world.create(topic, {{.retention_ms = 1000}});
  world.append(1, {{"k", "v", world.wall_ms + kTenYearsMs}});
  world.append(2, {{"k", "v", -1}});
  world.clean();
  world.clean(900);
  for (const int topic : {1, 2}) expect_contents(topic, world.appended[topic]);
  restart();
  world.clean(200);
  for (const int topic : {1, 2}) expect_contents(topic, {});
}

TEST_P(TopicRetention, ClockJumpsWhileRunningDeleteNothing) {
  for (const int topic : {1, 2}) world.create(topic, {{.retention_ms = kHourMs}});
  fill(1, 3, 10);
  world.wall_ms += kTenYearsMs;
  world.clean(1000);
  world.wall_ms -= 2 * kTenYearsMs;
  fill(2, 3, 10);
  world.clean(1000);
  for (const int topic : {1, 2}) expect_contents(topic, world.appended[topic]);
}

TEST_P(TopicRetention, AStartWithTheClockBehindDoesNotAgeRecords) {
  world.create(1, {{.retention_ms = 2 * kHourMs}});
  fill(1, 3, 10);
  world.wall_ms -= 8 * kHourMs;
  restart();
  world.clean();
  world.wall_ms += 8 * kHourMs;
  world.clean(kHourMs);
  EXPECT_NE(world.messages.find("jumped forward by 28800 seconds"), std::string::npos) << world.messages;
  restart();
  world.clean();
  expect_contents(1, world.appended[1]);
  world.clean(2 * kHourMs);
  expect_contents(1, {});
}

TEST_P(TopicRetention, AClockJumpAcrossARestartStartsAGracePeriod) {
  world.cleaner_settings.grace_ms = kHourMs;
  world.create(1, {{.retention_ms = kHourMs}});
  fill(1, 3, 10);
  world.wall_ms += kTenYearsMs;
  for (int i = 0; i < 2; ++i) {
    restart();
    world.clean(kHourMs / 3);
    expect_contents(1, world.appended[1]);
  }
  EXPECT_NE(world.messages.find("topic t1 will lose records"), std::string::npos) << world.messages;
  world.clean(kHourMs / 3);
  expect_contents(1, {});
}

TEST_P(TopicRetention, AnUpgradeHoldsExistingTopicsUntilTheOperatorEndsIt) {
  world.cleaner_settings.grace_ms = kHourMs;
  world.create(1, {{.retention_bytes = 0}});
  world.create(2, {{.compacts = true, .segment_ms = 1}});
  world.create(3, CleaningPolicy{});
  for (const int topic : {1, 2, 3}) fill(topic, 20, 10);
  ASSERT_TRUE(remove_tree(disk, std::string(kCleanerStatePath)).has_value());
  restart();
  world.create(4, {{.retention_bytes = 0}});
  world.clean(1000);  // the first tick saves which topics are held
  fill(4, 3, 10);
  restart();
  world.clean(1000);
  for (const int topic : {1, 2, 3}) {
    expect_contents(topic, world.appended[topic]);
    EXPECT_EQ(world.messages.find("topic t" + std::to_string(topic)) != std::string::npos, topic != 3);
  }
  expect_contents(4, {});
  world.cleaner_settings.grace_ms = 0;
  world.clean();
  expect_contents(1, {});
  expect_contents(2, world.latest(2, true));
}

}  // namespace retention_test
}  // namespace
}  // namespace braid::storage

#include "storage/flush_policy.h"

#include <gtest/gtest.h>

#include <string>

namespace braid::storage::flush_policy_test {
namespace {

using std::chrono::milliseconds;

struct PolicyCase {
  std::string name;
  FlushSettings settings;
  Durability durability;
};

class FlushPolicy : public testing::TestWithParam<PolicyCase> {};

TEST_P(FlushPolicy, SaysWhatAcknowledgementsWaitFor) {
  EXPECT_EQ(durability_of(GetParam().settings), GetParam().durability);
}

constexpr auto kSync = FlushMode::kSync;
constexpr auto kAsync = FlushMode::kAsync;

INSTANTIATE_TEST_SUITE_P(
    Every, FlushPolicy,
    testing::Values(PolicyCase{"default", {}, Durability::kSynced},
                    PolicyCase{"async_broker", {.broker_mode = kAsync}, Durability::kWritten},
                    PolicyCase{"sync_topic", {.broker_mode = kAsync, .topic_mode = kSync}, Durability::kSynced},
                    PolicyCase{"async_topic", {.broker_mode = kSync, .topic_mode = kAsync}, Durability::kWritten},
                    PolicyCase{"each_message_of_the_broker",
                               {.broker_mode = kAsync, .broker_interval_messages = 1},
                               Durability::kSynced},
                    PolicyCase{"each_message_of_the_topic",
                               {.broker_mode = kAsync, .broker_interval_messages = 9, .topic_messages = 1},
                               Durability::kSynced},
                    PolicyCase{"topic_before_broker",
                               {.broker_mode = kAsync, .broker_interval_messages = 1, .topic_messages = 9},
                               Durability::kWritten}),
    [](const auto& given) { return given.param.name; });

/// How many records of 1, 2, 3 … come before a sync is asked for; 0: never.
int records_to_a_sync(const FlushSettings& settings) {
  FlushCount count;
  for (int records = 1; records < 100; ++records)
    if (count.appended(settings, 1, protocol::Instant{})) return records;
  return 0;
}

TEST(FlushCount, AsksAfterTheTopicsNumberOfRecordsElseAfterTheBrokers) {
  EXPECT_EQ(records_to_a_sync({}), 0);
  EXPECT_EQ(records_to_a_sync({.broker_interval_messages = 10}), 10);
  EXPECT_EQ(records_to_a_sync({.broker_interval_messages = 10, .topic_messages = 3}), 3);
  EXPECT_EQ(records_to_a_sync({.broker_interval_messages = 10, .topic_messages = INT64_MAX}), 0);
}

TEST(FlushCount, AsksWhenTheOldestRecordHasWaitedLongEnough) {
  const FlushSettings settings{.topic_interval = milliseconds(100)};
  FlushCount count;
  const protocol::Instant begin{};
  EXPECT_FALSE(count.overdue(settings, begin + milliseconds(1000))) << "nothing waits";
  EXPECT_FALSE(count.appended(settings, 1, begin));
  EXPECT_FALSE(count.appended(settings, 1, begin + milliseconds(99)));
  EXPECT_TRUE(count.overdue(settings, begin + milliseconds(100)));
  EXPECT_TRUE(count.appended(settings, 1, begin + milliseconds(100)));
  EXPECT_FALSE(count.overdue(settings, begin + milliseconds(1000))) << "the count begins anew";
}

}  // namespace
}  // namespace braid::storage::flush_policy_test

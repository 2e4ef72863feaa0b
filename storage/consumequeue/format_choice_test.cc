#include "storage/consumequeue/format_choice.h"

#include <gtest/gtest.h>

#include <array>

namespace braid::storage::format_choice_test {
namespace {

using enum QueueFormat;

constexpr std::int64_t kAmple = INT64_MAX;
constexpr std::int64_t kHeadroom = kQueueConversionHeadroomBytes;
constexpr QueueContent kTiny{.offsets = 100'000, .batches = 100, .data_bytes = 400'000};

TEST(QueueFormatChoice, AutoConvertsOnlyIfEveryConditionHolds) {
  struct Case {
    const char* name;
    QueueContent content;
    std::int64_t free_bytes;
    QueueFormat expected;
  };
  const std::array<Case, 10> cases{{
      {"empty", {}, kAmple, kRocketMq},
      {"just below 1 MiB", {52'428, 50, 1000}, kAmple, kRocketMq},
      {"just above 1 MiB", {52'429, 50, 1000}, kAmple, kCompact},
      {"a quarter of the data", {100'000, 100, 8'000'000}, kAmple, kRocketMq},
      {"more than a quarter", {100'000, 100, 7'999'999}, kAmple, kCompact},
      {"exactly halved", {100'000, 31'250, 4'000'000}, kAmple, kCompact},
      {"not quite halved", {100'000, 31'251, 4'000'000}, kAmple, kRocketMq},
      {"just enough room", kTiny, kHeadroom + 6400, kCompact},
      {"too little room", kTiny, kHeadroom + 6399, kRocketMq},
      {"skipped offsets", {INT64_MAX, 2, 200}, kAmple, kCompact},
  }};
  for (const Case& each : cases)
    EXPECT_EQ(choose_queue_format(QueueSetting::kAuto, kRocketMq, each.content, each.free_bytes), each.expected)
        << each.name;
}

TEST(QueueFormatChoice, AutoKeepsACompactQueueWhateverItHolds) {
  for (const QueueContent& content : {QueueContent{}, kTiny, QueueContent{100'000, 100'000, 1'000'000'000}})
    EXPECT_EQ(choose_queue_format(QueueSetting::kAuto, kCompact, content, kAmple), kCompact);
}

TEST(QueueFormatChoice, TagsNeedRocketMqsFormatButDoNotFillTheDisk) {
  EXPECT_EQ(choose_queue_format(QueueSetting::kAutoWithTags, kRocketMq, kTiny, kAmple), kRocketMq);
  EXPECT_EQ(choose_queue_format(QueueSetting::kAutoWithTags, kCompact, kTiny, kHeadroom + 4'000'000), kRocketMq);
  EXPECT_EQ(choose_queue_format(QueueSetting::kAutoWithTags, kCompact, kTiny, kHeadroom + 3'999'999), kCompact);
}

TEST(QueueFormatChoice, AnExplicitSettingAlwaysWins) {
  for (const QueueFormat current : {kRocketMq, kCompact}) {
    for (const std::int64_t free_bytes : {std::int64_t{0}, kAmple}) {
      EXPECT_EQ(choose_queue_format(QueueSetting::kRocketMq, current, kTiny, free_bytes), kRocketMq);
      EXPECT_EQ(choose_queue_format(QueueSetting::kCompact, current, {}, free_bytes), kCompact);
    }
  }
}

}  // namespace
}  // namespace braid::storage::format_choice_test

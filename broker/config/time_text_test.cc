#include "broker/config/time_text.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

namespace braid::broker::time_text_test {

constexpr std::int64_t kNowMs = 1'700'000'000'000;  // 2023-11-14T22:13:20Z

std::string resolved(std::string_view text, TimeDirection direction = TimeDirection::kPast) {
  const auto time = parse_time_ms(text, kNowMs, direction);
  return time.has_value() ? format_time_ms(*time) : time.error().message;
}

TEST(TimeText, EachNotationResolvesToItsTime) {
  for (const char* const text :
       {"now", "1700000000000", " 1700000000000\r", "@1700000000", "2023-11-14T22:13:20", "2023-11-14t22:13:20z",
        "2023-11-14 22:13:20 UTC", "2023-11-14 23:13:20 +0100", "2023-11-14T17:13:20,000000000-05:00", "0s"})
    EXPECT_EQ(resolved(text), "2023-11-14T22:13:20Z") << text;
  for (const char* const text : {"90m", "-1h30m", "1.5 hours ago", "1h 30min", "PT1H30M", "5400s"})
    EXPECT_EQ(resolved(text), "2023-11-14T20:43:20Z") << text;
  EXPECT_EQ(resolved("+1d"), "2023-11-15T22:13:20Z");
  EXPECT_EQ(resolved("1w", TimeDirection::kFuture), "2023-11-21T22:13:20Z");
  EXPECT_EQ(resolved("@1700000000.25"), "2023-11-14T22:13:20.250Z");
}

TEST(TimeText, SmallAndFarNumbersAreMilliseconds) {
  for (const std::int64_t number :
       std::vector<std::int64_t>{0, 5, 2000, 99'999, 86'400'000, 253'402'300'799'999, INT64_MAX}) {
    const auto time = parse_time_ms(std::to_string(number), kNowMs);
    ASSERT_TRUE(time.has_value()) << time.error().message;
    EXPECT_EQ(*time, number);
  }
}

TEST(TimeText, AnAmbiguousOrMalformedTimeIsRefusedWithItsCause) {
  const std::vector<std::pair<const char*, const char*>> cases{
      {"1700000000", "seconds since 1970 (write 2023-11-14T22:13:20Z)"},
      {"1700000000123456", "microseconds since 1970 (write 2023-11-14T22:13:20.123Z)"},
      {"1700000000123456789", "nanoseconds since 1970 (write 2023-11-14T22:13:20.123Z)"},
      {"202612", "a date (write 2026-12-01T"},
      {"261226", "a date (write 2026-12-26T"},
      {"20261226", "a date (write 2026-12-26T"},
      {"26122026", "a date (write 2026-12-26T"},
      {"12262026", "a date (write 2026-12-26T"},
      {"2026122620", "a date (write 2026-12-26T20:00:00Z) or seconds"},
      {"202612262039", "a date (write 2026-12-26T20:39:00Z)"},
      {"20261226203907", "a date (write 2026-12-26T20:39:07Z)"},
      {"1700000000s", "longer than ten years"},
      {"1700000000.5", "malformed time"},
      {"-1", "malformed time"},
      {"01/02/2024", "malformed time"},
      {"2023-11-14T22:13 CET", "malformed time"},
      {"", "malformed time"}};
  for (const auto& [text, cause] : cases) EXPECT_NE(resolved(text).find(cause), std::string::npos) << resolved(text);
}

TEST(TimeText, ADurationNeedsAnUnambiguousUnit) {
  EXPECT_EQ(*parse_duration_ms("0"), 0);
  EXPECT_EQ(*parse_duration_ms("1m500ms"), 60'500);
  EXPECT_EQ(*parse_duration_ms("P1DT1M"), 86'460'000);
  for (const char* const text : {"", "5", "1h30", "h", "-1s", "1M", "P1M", "1y", "1e3s", "1..5s"})
    EXPECT_TRUE(parse_duration_ms(text).has_error()) << text;
}

TEST(TimeText, AnOffsetResetTakesOnlyIsoDurations) {
  EXPECT_EQ(reset_duration_ms("latest"), std::nullopt);
  EXPECT_EQ(reset_duration_ms("by_duration:P1DT2H3M4.5S"), 93'784'500);
  EXPECT_EQ(reset_duration_ms("by_duration:pt0,25s"), 250);
  EXPECT_GT(reset_duration_ms("by_duration:P99999999999999999999999D"), 0);
  EXPECT_EQ(reset_duration_ms("by_duration:PT0.0019S"), 1);
  for (const char* const text : {"", "P", "PT", "P1DT", "1h", "P1W", "P1M", "PT1.5H", "PT1S1H", "-PT1H"})
    EXPECT_EQ(reset_duration_ms(std::string("by_duration:") + text), std::nullopt) << text;
}

}  // namespace braid::broker::time_text_test

#include "broker/config/iso_time.h"

#include <gtest/gtest.h>

#include <vector>

namespace braid::broker::iso_time_test {

TEST(IsoTime, EachSyntaxHasItsOwnNotationsAndRounding) {
  struct Case {
    std::string_view text;
    std::optional<std::int64_t> typed_ms;
    std::optional<std::int64_t> due_ms;
  };
  const std::vector<Case> cases{
      {"1970-01-01t00:01z", 60'000, 60'000},
      {"1970-01-01 00:00:00-00:01", 60'000, 60'000},
      {"1970-01-01T00:00:00.00110Z", 1, 2},
      {"1970-01-01T00:00:60Z", std::nullopt, 60'000},
      {"1970-01-01", 0, std::nullopt},
      {"1970-01-01T00:00", 0, std::nullopt},
      {"1970-01-01T00:00 utc", 0, std::nullopt},
      {"1970-01-01T01:00+0100", 0, std::nullopt},
      {"1970-01-01T00:00:00,5Z", 500, std::nullopt},
      {"1970-01-01T00:00:00.Z", std::nullopt, std::nullopt},
  };
  for (const Case& each : cases) {
    EXPECT_EQ(parse_iso_time(each.text, IsoTimeSyntax::kTyped), each.typed_ms) << each.text;
    EXPECT_EQ(parse_iso_time(each.text, IsoTimeSyntax::kDueTime), each.due_ms) << each.text;
  }
}

}  // namespace braid::broker::iso_time_test

#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "broker/runtime/outcome.h"

/// Times and durations as people type them. All results are milliseconds, and a failure says what to write instead.
namespace braid::broker {

/// Parses 0, or amounts with the units ms, s, m, h, d and w: "90s", "1h30m", "1.5 hours", or ISO 8601's "PT1H". Any
/// other number without a unit is refused, as are a negative duration and one of more than ten years.
Outcome<std::int64_t> parse_duration_ms(std::string_view text);

/// The duration of Kafka's offset reset strategy by_duration:PnDTnHnMn.nS, rounded down. It accepts only that notation,
/// and returns nothing for a malformed duration or another strategy.
std::optional<std::int64_t> reset_duration_ms(std::string_view strategy);

/// On which side of now a duration without a sign lies.
enum class TimeDirection { kPast, kFuture };

/// Parses a time into milliseconds since 1970. The result is negative for a date before 1970.
/// - An ISO 8601 date with an optional time and zone, such as 2025-03-01T12:30:00.250+01:00. The default zone is UTC.
/// - "now", or a duration from now: "1h", "1h ago", "-1h" or "+1h".
/// - Milliseconds since 1970, unless the number looks like a time in another unit or a date such as 20250301.
/// - "@" and seconds since 1970, as in date(1).
Outcome<std::int64_t> parse_time_ms(std::string_view text, std::int64_t now_ms,
                                    TimeDirection direction = TimeDirection::kPast);

/// Such as 2025-03-01T12:30:00Z, with a fraction only if it is not zero. A time outside the years 1970 to 9999 stays a
/// number.
std::string format_time_ms(std::int64_t time_ms);

}  // namespace braid::broker

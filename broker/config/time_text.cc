#include "broker/config/time_text.h"

#include <fmt/core.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cmath>
#include <optional>
#include <regex>

#include "broker/config/excerpt.h"
#include "broker/config/iso_time.h"
#include "broker/config/value.h"

namespace braid::broker {
namespace {

constexpr std::int64_t kMillisecondsPerDay = 86'400'000;
// It is below the time since 1970, so that such a time with a unit is not taken for a duration.
constexpr std::int64_t kTypedDurationMsMax = 3653 * kMillisecondsPerDay;
constexpr std::int64_t kYear10000Ms = 253'402'300'800'000;
constexpr std::string_view kDigitsAndPoint = "0123456789.";

/// `name` is in upper case.
std::optional<std::int64_t> duration_unit_ms(std::string_view name) {
  struct Unit {
    std::string_view names;
    std::int64_t milliseconds;
  };
  constexpr std::array kUnits{
      Unit{"MS,MSEC,MILLISECOND,MILLISECONDS", 1}, Unit{"S,SEC,SECS,SECOND,SECONDS", 1000},
      Unit{"M,MIN,MINS,MINUTE,MINUTES", 60'000},   Unit{"H,HR,HRS,HOUR,HOURS", 3'600'000},
      Unit{"D,DAY,DAYS", kMillisecondsPerDay},     Unit{"W,WEEK,WEEKS", 7 * kMillisecondsPerDay}};
  for (const Unit& unit : kUnits)
    if (std::ranges::count(split_list(unit.names), name) > 0) return unit.milliseconds;
  return std::nullopt;
}

/// The sum of amounts with units, in milliseconds. A capital M means months in some tools, and in ISO 8601 before the
/// T, so it is refused where it could.
std::optional<double> sum_of_amounts(std::string_view typed) {
  std::string text = upper_case(typed);
  const bool is_iso = text.starts_with('P');
  if (is_iso) {
    const std::size_t time_part = text.find('T');
    if (text.find('M') < time_part) return std::nullopt;
    if (time_part != std::string::npos) text.erase(time_part, 1);
    text.erase(0, 1);
  } else if (typed.ends_with('M')) {
    return std::nullopt;
  }
  double sum = 0;
  std::string_view rest = text;
  do {
    const std::size_t unit_begin = std::min(rest.find_first_not_of(kDigitsAndPoint), rest.size());
    const std::size_t unit_end = std::min(rest.find_first_of(kDigitsAndPoint, unit_begin), rest.size());
    const auto amount = parse_number(rest.substr(0, unit_begin));
    const auto unit = duration_unit_ms(trimmed(rest.substr(unit_begin, unit_end - unit_begin)));
    if (!amount || !unit) return std::nullopt;
    sum += *amount * static_cast<double>(*unit);
    rest.remove_prefix(unit_end);
  } while (!rest.empty());
  return sum;
}

/// The date that digits such as 20250301, 202503011230 or 01032025 may stand for. None unless it is from 1980 to 2099.
std::optional<std::int64_t> compact_date_ms(std::string_view digits) {
  // Each letter is a digit of the year, month, day, hour, minute, second or fraction.
  for (const std::string_view layout : {"YYYYMM", "YYMMDD", "YYYYMMDD", "DDMMYYYY", "MMDDYYYY", "YYYYMMDDhh",
                                        "YYYYMMDDhhmm", "YYYYMMDDhhmmss", "YYYYMMDDhhmmssfff"}) {
    if (layout.size() != digits.size()) continue;
    const auto field = [&](char letter, std::string_view absent) {
      const std::size_t first = layout.find(letter);
      return first == std::string_view::npos ? absent : digits.substr(first, layout.rfind(letter) + 1 - first);
    };
    const std::string year = fmt::format("{}{}", field('Y', "").size() == 2 ? "20" : "", field('Y', ""));
    const auto time = parse_iso_time(fmt::format("{}-{}-{}T{}:{}:{}.{}", year, field('M', ""), field('D', "01"),
                                                 field('h', "00"), field('m', "00"), field('s', "00"), field('f', "0")),
                                     IsoTimeSyntax::kTyped);
    if (time && year >= "1980" && year <= "2099") return time;
  }
  return std::nullopt;
}

/// `digits` is the text of `number`.
Outcome<std::int64_t> require_milliseconds(std::string_view digits, std::int64_t number) {
  constexpr std::int64_t kYear1980Seconds = 315'532'800;
  constexpr std::int64_t kYear2200Seconds = 7'258'118'400;
  constexpr std::int64_t kSecondsMax = 100'000'000'000;  // as milliseconds, this is still in 1973
  constexpr std::int64_t kMillion = 1'000'000;
  std::string readings;
  const auto add_reading = [&readings](std::string_view what, std::int64_t time_ms) {
    readings += fmt::format("{}{} (write {})", readings.empty() ? "" : " or ", what, format_time_ms(time_ms));
  };
  const auto is_recent = [](std::int64_t seconds) { return seconds >= kYear1980Seconds && seconds < kYear2200Seconds; };
  if (const auto date = compact_date_ms(digits)) add_reading("a date", *date);
  if (number >= kYear1980Seconds && number < kSecondsMax) add_reading("seconds since 1970", number * 1000);
  if (is_recent(number / kMillion)) add_reading("microseconds since 1970", number / 1000);
  if (is_recent(number / kMillion / 1000)) add_reading("nanoseconds since 1970", number / kMillion);
  if (readings.empty()) return number;
  return Failure{fmt::format("{} looks like {}, but a number means milliseconds since 1970, which would be {}",
                             excerpt(digits), readings, format_time_ms(number))};
}

/// The milliseconds of a number of seconds that may have a fraction.
std::optional<std::int64_t> parse_epoch_seconds(std::string_view text) {
  const std::size_t point = std::min(text.find('.'), text.size());
  const auto seconds = parse_integer(text.substr(0, point));
  std::string fraction(text.substr(std::min(point + 1, text.size())));
  fraction.resize(3, '0');
  const auto milliseconds = parse_integer(fraction);
  if (text.find_first_not_of(kDigitsAndPoint) != std::string_view::npos || !seconds || !milliseconds ||
      *seconds >= kYear10000Ms / 1000)
    return std::nullopt;
  return *seconds * 1000 + *milliseconds;
}

}  // namespace

Outcome<std::int64_t> parse_duration_ms(std::string_view text) {
  text = trimmed(text);
  if (text == "0") return std::int64_t{0};
  const std::optional<double> sum = sum_of_amounts(text);
  if (!sum)
    return Failure{fmt::format("malformed duration '{}'; use a number with a unit, as in 500ms, 90s, 5m, 1h30m or 7d",
                               excerpt(text))};
  if (*sum > static_cast<double>(kTypedDurationMsMax))
    return Failure{fmt::format("the duration '{}' is longer than ten years", excerpt(text))};
  return static_cast<std::int64_t>(std::llround(*sum));
}

std::optional<std::int64_t> reset_duration_ms(std::string_view strategy) {
  constexpr std::string_view kByDuration = "by_duration:";
  constexpr std::size_t kResetBytesMax = 64;  // the matcher recurses, and no duration needs more
  constexpr double kResetMsMax = 1e15;        // far longer than the age of any record
  if (!strategy.starts_with(kByDuration)) return std::nullopt;
  static const std::regex kResetSyntax(R"(P(?!$)(\d+D)?(T(?=\d)(\d+H)?(\d+M)?(\d+([.,]\d{1,9})?S)?)?)",
                                       std::regex::icase);
  std::string text(strategy.substr(kByDuration.size()));
  if (text.size() > kResetBytesMax || !std::regex_match(text, kResetSyntax)) return std::nullopt;
  std::ranges::replace(text, ',', '.');
  const std::optional<double> sum = sum_of_amounts(text);
  if (!sum) return std::nullopt;
  return static_cast<std::int64_t>(std::min(*sum, kResetMsMax));
}

Outcome<std::int64_t> parse_time_ms(std::string_view text, std::int64_t now_ms, TimeDirection direction) {
  text = trimmed(text);
  const std::string upper = upper_case(text);
  if (upper == "NOW") return now_ms;
  if (const auto number = parse_integer(text); number && *number >= 0) return require_milliseconds(text, *number);
  if (const auto time = parse_iso_time(text, IsoTimeSyntax::kTyped)) return *time;
  if (const auto time = text.starts_with('@') ? parse_epoch_seconds(text.substr(1)) : std::nullopt) return *time;

  constexpr std::string_view kAgo = " AGO";
  std::string_view distance = text;
  if (upper.ends_with(kAgo)) {
    distance.remove_suffix(kAgo.size());
    direction = TimeDirection::kPast;
  } else if (text.starts_with('-') || text.starts_with('+')) {
    distance.remove_prefix(1);
    direction = text.starts_with('-') ? TimeDirection::kPast : TimeDirection::kFuture;
  }
  if (!sum_of_amounts(trimmed(distance)))
    return Failure{fmt::format(
        "malformed time '{}'; use 2025-03-01T12:30:00Z, a duration such as 1h, milliseconds since 1970, or @SECONDS",
        excerpt(text))};
  TRY(const std::int64_t duration_ms, parse_duration_ms(distance));
  return direction == TimeDirection::kPast ? now_ms - duration_ms : now_ms + duration_ms;
}

std::string format_time_ms(std::int64_t time_ms) {
  if (time_ms < 0 || time_ms >= kYear10000Ms) return std::to_string(time_ms);
  const std::chrono::year_month_day date{std::chrono::sys_days(std::chrono::days(time_ms / kMillisecondsPerDay))};
  const std::int64_t seconds = time_ms % kMillisecondsPerDay / 1000;
  return fmt::format("{}-{:02}-{:02}T{:02}:{:02}:{:02}{}Z", static_cast<int>(date.year()),
                     static_cast<unsigned>(date.month()), static_cast<unsigned>(date.day()), seconds / 3600,
                     seconds / 60 % 60, seconds % 60, time_ms % 1000 == 0 ? "" : fmt::format(".{:03}", time_ms % 1000));
}

}  // namespace braid::broker

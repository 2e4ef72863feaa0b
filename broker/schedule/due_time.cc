#include "broker/schedule/due_time.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "broker/config/excerpt.h"
#include "broker/config/iso_time.h"
#include "broker/partition/topic_settings.h"
#include "protocol/records/record_scanner.h"

namespace braid::broker {
namespace {

/// A smaller number is before March 1973 in milliseconds, and before the year 5138 in seconds.
constexpr std::int64_t kDueMillisecondsMin = 100'000'000'000;
/// A producer's clock may be this far ahead when schedule.delay.ms equals the maximum.
constexpr std::int64_t kProducerClockAheadMs = 60'000;
constexpr std::size_t kDueTimeErrorsMax = 16;

/// Parses digits with an optional fraction, which is rounded up.
std::optional<std::int64_t> parse_due_number(std::string_view text) {
  const auto is_digits = [](std::string_view part) {
    return !part.empty() && part.find_first_not_of("0123456789") == std::string_view::npos;
  };
  const std::string_view whole = text.substr(0, text.find('.'));
  const std::string_view fraction = whole.size() == text.size() ? "0" : text.substr(whole.size() + 1);
  if (!is_digits(whole) || !is_digits(fraction)) return std::nullopt;
  std::int64_t value = 0;
  if (std::from_chars(whole.data(), whole.data() + whole.size(), value).ec != std::errc() || value == INT64_MAX)
    return std::nullopt;
  return value + (fraction.find_first_not_of('0') == std::string_view::npos ? 0 : 1);
}

/// A null value counts as an empty one.
std::optional<std::string_view> find_due_header(protocol::RecordHeaders headers, std::string_view name) {
  std::optional<std::string_view> found;
  while (const std::optional<protocol::RecordHeader> header = headers.next())
    if (protocol::as_text(header->key) == name) found = protocol::as_text(header->value.value_or(protocol::ByteView()));
  return found;
}

std::string due_header_problem(std::string_view text, const ScheduleSettings& settings, protocol::WallTime now) {
  const auto subject = [&] {
    const bool is_text = std::ranges::all_of(text, [](char each) { return each >= ' ' && each <= '~'; });
    return "The header '" + excerpt(settings.header) + "' " +
           (is_text ? "has the value '" + excerpt(text) + "'" : "has a binary value") + ", which ";
  };
  const std::optional<std::int64_t> due = parse_due_time(text);
  if (!due)
    return subject() + "is neither decimal milliseconds since 1970 nor an RFC 3339 time with a zone, such as " +
           "2030-01-31T09:00:00Z.";
  if (*due < kDueMillisecondsMin && parse_due_number(text))
    return subject() + "looks like seconds or a duration. It must be milliseconds since 1970.";
  if (*due > storage::later_by(now.milliseconds, settings.delay_ms_max))
    return subject() + "is " + std::to_string(*due - now.milliseconds) + " ms ahead, and schedule.max.delay.ms is " +
           std::to_string(settings.delay_ms_max) + ".";
  return {};
}

/// Empty if the record is acceptable.
std::string due_time_problem(const protocol::Record& record, const ScheduleSettings& settings, protocol::WallTime now) {
  if (!record.value)
    return record.key ? "" : "A record with a null value cancels the waiting records with its key, so it needs a key.";
  if (const auto text = find_due_header(record.headers, settings.header))
    return due_header_problem(*text, settings, now);
  const std::optional<std::int64_t> due = due_time_of(record, settings);
  if (!due) return "The record has neither the header '" + excerpt(settings.header) + "' nor a timestamp.";
  if (*due > storage::later_by(now.milliseconds + kProducerClockAheadMs, settings.delay_ms_max))
    return "The record's timestamp plus schedule.delay.ms is " + std::to_string(*due - now.milliseconds) +
           " ms ahead, and schedule.max.delay.ms is " + std::to_string(settings.delay_ms_max) + ".";
  return {};
}

}  // namespace

std::optional<std::int64_t> parse_due_time(std::string_view text) {
  const std::optional<std::int64_t> number = parse_due_number(text);
  return number ? number : parse_iso_time(text, IsoTimeSyntax::kDueTime);
}

std::optional<std::int64_t> due_time_of(const protocol::Record& record, const ScheduleSettings& settings) {
  if (const auto text = find_due_header(record.headers, settings.header)) return parse_due_time(*text);
  if (record.timestamp < 0) return std::nullopt;
  return storage::later_by(record.timestamp, settings.delay_ms);
}

std::vector<DueTimeError> find_due_time_errors(const protocol::RecordBatch& batch, const ScheduleSettings& settings,
                                               protocol::WallTime now) {
  thread_local protocol::RecordScanner scanner;
  std::vector<DueTimeError> errors;
  std::int32_t index = 0;
  const auto scanned = scanner.for_each(batch, [&](const protocol::Record& record, protocol::ByteView /*encoded*/) {
    if (std::string problem = due_time_problem(record, settings, now); !problem.empty())
      errors.push_back({index, std::move(problem)});
    ++index;
    return errors.size() < kDueTimeErrorsMax;
  });
  if (scanned.has_error()) errors.push_back({index, "The record cannot be read: " + scanned.error().message()});
  return errors;
}

}  // namespace braid::broker

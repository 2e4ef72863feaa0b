#include "broker/schedule/due_time.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <utility>

#include "broker/config/excerpt.h"
#include "broker/partition/topic_settings.h"
#include "protocol/records/record_scanner.h"

namespace braid::broker {
namespace {

/// A smaller number is before March 1973 in milliseconds, and before the year 5138 in seconds.
constexpr std::int64_t kDueMillisecondsMin = 100'000'000'000;
/// A producer's clock may be this far ahead when schedule.delay.ms equals the maximum.
constexpr std::int64_t kProducerClockAheadMs = 60'000;
constexpr std::size_t kDueTimeErrorsMax = 16;

/// Consumes a text from the front, and remembers whether anything did not match.
class DueTimeText {
 public:
  explicit DueTimeText(std::string_view text) : rest_(text) {}

  bool is_consumed() const { return ok_ && rest_.empty(); }
  /// Consumes one of these characters, if it is next.
  bool take(std::string_view any_of) {
    if (rest_.empty() || any_of.find(rest_.front()) == std::string_view::npos) return false;
    rest_.remove_prefix(1);
    return true;
  }
  void expect(std::string_view any_of) { ok_ = take(any_of) && ok_; }
  /// A `width` of 0 accepts any number of digits.
  std::int64_t number(std::size_t width, std::int64_t value_max) {
    const std::string_view text = digits();
    std::int64_t value = 0;
    const bool parsed = std::from_chars(text.data(), text.data() + text.size(), value).ec == std::errc();
    ok_ = ok_ && parsed && (width == 0 || text.size() == width) && value <= value_max;
    return ok_ ? value : 0;
  }
  /// An optional fraction, in units of its first `places` digits, rounded up.
  std::int64_t fraction(std::size_t places) {
    if (!take(".")) return 0;
    const std::string_view text = digits();
    ok_ = ok_ && !text.empty();
    std::int64_t value = 0;
    for (std::size_t i = 0; i < places; ++i) value = 10 * value + (i < text.size() ? text[i] - '0' : 0);
    return value + (text.find_first_not_of('0', places) == std::string_view::npos ? 0 : 1);
  }

 private:
  std::string_view digits() {
    const std::string_view text = rest_.substr(0, rest_.find_first_not_of("0123456789"));
    rest_.remove_prefix(text.size());
    return text;
  }

  std::string_view rest_;
  bool ok_ = true;
};

std::optional<std::int64_t> parse_due_number(std::string_view text) {
  DueTimeText in(text);
  const std::int64_t whole = in.number(0, INT64_MAX - 1);
  const std::int64_t rounding = in.fraction(0);
  return in.is_consumed() ? std::optional(whole + rounding) : std::nullopt;
}

std::optional<std::int64_t> parse_due_date(std::string_view text) {
  DueTimeText in(text);
  const std::chrono::year year(static_cast<int>(in.number(4, 9999)));
  in.expect("-");
  const std::chrono::month month(static_cast<unsigned>(in.number(2, 12)));
  in.expect("-");
  const std::chrono::year_month_day date(year, month, std::chrono::day(static_cast<unsigned>(in.number(2, 31))));
  in.expect("Tt ");
  std::int64_t minutes = 60 * in.number(2, 23);
  in.expect(":");
  minutes += in.number(2, 59);
  std::int64_t milliseconds = 0;
  if (in.take(":")) {  // Java's OffsetDateTime omits seconds that are zero
    milliseconds = 1000 * in.number(2, 60);
    milliseconds += in.fraction(3);
  }
  if (!in.take("Zz")) {
    const bool is_west = in.take("-");
    if (!is_west) in.expect("+");
    std::int64_t zone_minutes = 60 * in.number(2, 23);
    in.expect(":");
    zone_minutes += in.number(2, 59);
    minutes += is_west ? zone_minutes : -zone_minutes;
  }
  if (!in.is_consumed() || !date.ok()) return std::nullopt;
  const std::int64_t days = std::chrono::sys_days(date).time_since_epoch().count();
  return (days * 24 * 60 + minutes) * 60'000 + milliseconds;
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
  return number ? number : parse_due_date(text);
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

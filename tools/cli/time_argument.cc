#include "tools/cli/time_argument.h"

#include <chrono>

#include "broker/config/value.h"

namespace braid::broker {
namespace {

/// Consumes the fields of a time and remembers whether one was malformed.
class TimeFields {
 public:
  explicit TimeFields(std::string_view text) : rest_(text) {}

  bool complete() const { return !failed_ && rest_.empty(); }
  bool at_digit() const { return !rest_.empty() && rest_.front() >= '0' && rest_.front() <= '9'; }
  bool accept(char separator) {
    if (!rest_.starts_with(separator)) return false;
    rest_.remove_prefix(1);
    return true;
  }
  int digits(int count, int value_max) {
    int value = 0;
    for (; count > 0 && at_digit(); --count, rest_.remove_prefix(1)) value = 10 * value + (rest_.front() - '0');
    failed_ = failed_ || count > 0 || value > value_max;
    return value;
  }
  int after(char separator, int value_max) {
    if (!accept(separator)) failed_ = true;
    return digits(2, value_max);
  }

 private:
  std::string_view rest_;
  bool failed_ = false;
};

std::chrono::milliseconds parse_utc_time_of_day(TimeFields& in) {
  std::chrono::milliseconds time = std::chrono::hours(in.digits(2, 23));
  time += std::chrono::minutes(in.after(':', 59));
  if (in.accept(':')) {
    time += std::chrono::seconds(in.digits(2, 59));
    const bool has_fraction = in.accept('.');
    for (int unit = 100; has_fraction && (unit == 100 || in.at_digit()); unit /= 10)
      time += std::chrono::milliseconds(unit * in.digits(1, 9));
  }
  if (in.accept('Z')) return time;
  const bool is_east = in.accept('+');
  if (!is_east && !in.accept('-')) return time;
  std::chrono::minutes zone = std::chrono::hours(in.digits(2, 23));
  if (in.accept(':') || in.at_digit()) zone += std::chrono::minutes(in.digits(2, 59));
  return is_east ? time - zone : time + zone;
}

}  // namespace

std::optional<std::int64_t> parse_time_argument(std::string_view text) {
  if (const auto milliseconds = parse_integer(text)) return *milliseconds >= 0 ? milliseconds : std::nullopt;
  TimeFields in(text);
  const std::chrono::year year(in.digits(4, 9999));
  const int month = in.after('-', 12);
  const std::chrono::year_month_day date = year / month / in.after('-', 31);
  std::chrono::milliseconds time{0};
  if (in.accept('T') || in.accept(' ')) time = parse_utc_time_of_day(in);
  if (!in.complete() || !date.ok()) return std::nullopt;
  return (std::chrono::sys_days(date) + time).time_since_epoch().count();
}

}  // namespace braid::broker

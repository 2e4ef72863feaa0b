#include "broker/config/iso_time.h"

#include <chrono>

namespace braid::broker {
namespace {

/// Consumes the fields of a time and remembers whether one was malformed.
class TimeFields {
 public:
  explicit TimeFields(std::string_view text) : rest_(text) {}

  bool complete() const { return !failed_ && rest_.empty(); }
  bool at_digit() const { return !rest_.empty() && rest_.front() >= '0' && rest_.front() <= '9'; }
  /// Consumes the next character if it is one of these.
  bool accept(std::string_view any_of) {
    if (rest_.empty() || any_of.find(rest_.front()) == std::string_view::npos) return false;
    rest_.remove_prefix(1);
    return true;
  }
  bool require(std::string_view any_of) {
    failed_ = !accept(any_of) || failed_;
    return !failed_;
  }
  int digits(int count, int value_max) {
    int value = 0;
    for (; count > 0 && at_digit(); --count, rest_.remove_prefix(1)) value = 10 * value + (rest_.front() - '0');
    failed_ = failed_ || count > 0 || value > value_max;
    return value;
  }
  int after(std::string_view any_of, int value_max) {
    require(any_of);
    return digits(2, value_max);
  }

 private:
  std::string_view rest_;
  bool failed_ = false;
};

std::chrono::milliseconds parse_iso_seconds(TimeFields& in, bool is_typed) {
  int milliseconds = 1000 * in.digits(2, is_typed ? 59 : 60);
  const bool has_fraction = in.accept(is_typed ? ".," : ".");
  bool has_remainder = false;
  for (int unit = 100; has_fraction && (unit == 100 || in.at_digit()); unit /= 10) {
    const int digit = in.digits(1, 9);
    milliseconds += unit * digit;
    has_remainder = has_remainder || (unit == 0 && digit != 0);
  }
  return std::chrono::milliseconds(milliseconds + (has_remainder && !is_typed ? 1 : 0));
}

/// How far the zone is ahead of UTC.
std::chrono::minutes parse_iso_zone(TimeFields& in, bool is_typed) {
  if (is_typed) {
    in.accept(" ");
    if (in.complete() || (in.accept("Uu") && in.require("Tt") && in.require("Cc"))) return {};
  }
  if (in.accept("Zz")) return {};
  const bool is_west = in.accept("-");
  if (!is_west) in.require("+");
  std::chrono::minutes zone = std::chrono::hours(in.digits(2, 23));
  const bool has_minutes = is_typed ? in.accept(":") || in.at_digit() : in.require(":");
  if (has_minutes) zone += std::chrono::minutes(in.digits(2, 59));
  return is_west ? -zone : zone;
}

}  // namespace

std::optional<std::int64_t> parse_iso_time(std::string_view text, IsoTimeSyntax syntax) {
  const bool is_typed = syntax == IsoTimeSyntax::kTyped;
  TimeFields in(text);
  const std::chrono::year year(in.digits(4, 9999));
  const int month = in.after("-", 12);
  const std::chrono::year_month_day date = year / month / in.after("-", 31);
  std::chrono::milliseconds time{0};
  if (!is_typed || !in.complete()) {
    time += std::chrono::hours(in.after("Tt ", 23));
    time += std::chrono::minutes(in.after(":", 59));
    if (in.accept(":")) time += parse_iso_seconds(in, is_typed);
    time -= parse_iso_zone(in, is_typed);
  }
  if (!in.complete() || !date.ok()) return std::nullopt;
  return (std::chrono::sys_days(date) + time).time_since_epoch().count();
}

}  // namespace braid::broker

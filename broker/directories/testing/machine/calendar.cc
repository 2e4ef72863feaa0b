#include "broker/directories/testing/machine/calendar.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "broker/directories/testing/machine/deterministic_threads.h"
#include "protocol/base/check.h"

namespace braid::broker {
namespace {

constexpr std::int64_t kCalendarDowntimeGapMs = 86'400'000;
constexpr std::int64_t kCalendarJumpGapMs = 60'000;
/// The broker notices a jump, and its correction, only when it next looks at the clock.
constexpr std::int64_t kCalendarNoticeMs = 1000;

std::int64_t virtual_now_ms() { return virtual_now().time_since_epoch() / std::chrono::milliseconds(1); }

}  // namespace

std::int64_t Calendar::true_ms() const { return virtual_wall_now().milliseconds - error_ms_; }

std::int64_t Calendar::uptime_ms() const {
  return earlier_uptime_ms_ + (started_at_ms_ ? virtual_now_ms() - *started_at_ms_ : 0);
}

void Calendar::broker_starts() { started_at_ms_ = virtual_now_ms(); }

void Calendar::broker_serves() { serves_from_uptime_ms_ = uptime_ms(); }

void Calendar::broker_stopped() {
  earlier_uptime_ms_ = uptime_ms();
  started_at_ms_.reset();
}

void Calendar::skip(std::int64_t duration_ms) {
  shift_wall_clock(std::chrono::milliseconds(duration_ms));
  if (has_apparent_setback_) ambiguous_ms_ += duration_ms;
  if (!started_at_ms_) downtime_ms_ += duration_ms;
  if (duration_ms > (started_at_ms_ ? kCalendarJumpGapMs : kCalendarDowntimeGapMs))
    gaps_.push_back({duration_ms, uptime_ms(), started_at_ms_ ? 0 : uptime_ms() - saved_at_uptime_ms_});
}

void Calendar::measure_gap_short(std::int64_t error_ms) {
  protocol::check(!gaps_.empty() && error_ms <= kCalendarJumpGapMs, "the correction is too small to be a gap");
  gaps_.back().unmeasured_ms = error_ms;
}

void Calendar::set_ahead(std::int64_t duration_ms) {
  error_ms_ = duration_ms;
  skip(duration_ms);
}

void Calendar::correct() {
  protocol::check(!gaps_.empty() && gaps_.back().duration_ms == error_ms_, "the clock is wrong by the last gap");
  shift_wall_clock(std::chrono::milliseconds(-std::exchange(error_ms_, 0)));
  mistakes_.push_back({uptime_ms() - gaps_.back().at_uptime_ms, true_ms()});
  if (mistakes_.back().lasted_ms + kCalendarNoticeMs >= grace_ms_) has_apparent_setback_ = true;
  gaps_.pop_back();
}

std::int64_t Calendar::may_expire_until_ms(std::int64_t retention_ms) const {
  const std::int64_t wait_ms = std::min(grace_ms_, retention_ms);
  std::int64_t until_ms = virtual_wall_now().milliseconds - retention_ms;
  for (const Gap& gap : gaps_)
    if (uptime_ms() - gap.at_uptime_ms < wait_ms) until_ms -= gap.duration_ms - gap.unmeasured_ms;
  for (const Mistake& mistake : mistakes_)
    if (mistake.lasted_ms >= wait_ms) until_ms = std::max(until_ms, mistake.corrected_at_ms + kCalendarNoticeMs);
  return until_ms;
}

std::int64_t Calendar::has_expired_until_ms(std::int64_t retention_ms) const {
  const std::int64_t wait_ms = std::min(grace_ms_, retention_ms) + kCalendarNoticeMs;
  std::int64_t until_ms = true_ms() - retention_ms - ambiguous_ms_;
  for (const Gap& gap : gaps_)
    if (uptime_ms() - std::max(gap.at_uptime_ms, serves_from_uptime_ms_) < wait_ms)
      until_ms -= gap.duration_ms + gap.unsaved_ms;
  return until_ms;
}

}  // namespace braid::broker

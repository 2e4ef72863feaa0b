#include "storage/clock/age_clock.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdlib>
#include <functional>
#include <iterator>
#include <optional>
#include <utility>

#include "storage/clock/limits.h"

namespace braid::storage {
namespace {

std::int64_t clamped_sum_ms(std::int64_t time_ms, std::int64_t duration_ms) {
  std::int64_t sum_ms = 0;
  if (!__builtin_add_overflow(time_ms, duration_ms, &sum_ms)) return sum_ms;
  return duration_ms > 0 ? INT64_MAX : INT64_MIN;
}

bool is_beyond_tolerance(const AgeClock::Jump& jump) {
  return jump.offset_ms > kClockStepMsMax ||
         -jump.offset_ms > (jump.spans_restart ? kOrdinaryDowntimeMsMax : kClockStepMsMax);
}

/// Merges the jump whose neighbours are closest in uptime into the next one, so that it counts late and never early.
void merge_closest_jumps(std::vector<AgeClock::Jump>& jumps) {
  const auto distance_ms = [](auto jump) { return std::prev(jump)->waited_ms - std::next(jump)->waited_ms; };
  auto closest = std::next(jumps.begin());
  for (auto each = closest; std::next(each) != jumps.end(); ++each)
    if (distance_ms(each) <= distance_ms(closest)) closest = each;
  std::next(closest)->offset_ms = std::min(closest->offset_ms, std::next(closest)->offset_ms);
  jumps.erase(closest);
}

}  // namespace

bool AgeClock::Jump::is_unmeasured() const { return offset_ms <= -kMeasuredGapMsMax; }

void AgeClock::State::add_unmeasured_gap() {
  std::erase_if(jumps, std::mem_fn(&Jump::is_unmeasured));
  jumps.insert(jumps.begin(), {.offset_ms = -kUnmeasuredGapMs, .to_ms = now_ms, .spans_restart = true});
  if (jumps.size() > kClockJumpsMax) merge_closest_jumps(jumps);
}

AgeClock::AgeClock(State last_run, protocol::WallTime wall, protocol::Instant now)
    : state_(std::move(last_run)), at_(now), has_past_(true) {
  const auto move_to = [this](std::int64_t to_ms) {
    add_jump({.offset_ms = std::exchange(state_.now_ms, to_ms) - to_ms, .to_ms = to_ms, .spans_restart = true});
  };
  // A downtime that is long enough to hide the correction of a setback is taken to include it.
  if (const std::int64_t slow_ms = stamp().milliseconds - now_ms(); wall.milliseconds - now_ms() >= 2 * slow_ms)
    move_to(now_ms() + slow_ms);
  move_to(wall.milliseconds);
}

void AgeClock::inherit(State last_run) {
  if (has_past_) return;
  State continued = AgeClock(std::move(last_run), {now_ms()}, at_).state_;
  if (continued.jumps.empty()) return;
  has_past_ = true;
  state_.jumps.insert(state_.jumps.begin(), continued.jumps.begin(), continued.jumps.end());
  while (state_.jumps.size() > kClockJumpsMax) merge_closest_jumps(state_.jumps);
  forget_finished();
}

bool AgeClock::awaits_peers() const { return std::ranges::any_of(state_.jumps, &Jump::is_unmeasured); }

void AgeClock::join(const std::vector<Jump>& gaps) {
  std::erase_if(state_.jumps, std::mem_fn(&Jump::is_unmeasured));
  state_.jumps.insert(state_.jumps.begin(), gaps.begin(), gaps.end());
  while (state_.jumps.size() > kClockJumpsMax) merge_closest_jumps(state_.jumps);
  forget_finished();
}

// If such a jump stayed a setback, a later jump or downtime would seem to undo it, and get no wait.
void AgeClock::confirm() {
  std::vector<Jump>& jumps = state_.jumps;
  const auto first_gap = std::ranges::find_if(jumps, [](const Jump& jump) { return jump.offset_ms < 0; });
  std::vector<Jump> kept(jumps.begin(), first_gap);
  for (auto jump = first_gap; jump != jumps.end(); ++jump) {
    if (jump->offset_ms < 0) {
      kept.push_back(*jump);
      continue;
    }
    if (jump->offset_ms > kClockStepMsMax)
      add_correction({jump->offset_ms, std::prev(jump)->to_ms, now_ms() + jump->offset_ms});
    // The gap before it now lands on the clock that follows this jump.
    kept.back().to_ms += (std::next(jump) != jumps.end() ? std::next(jump)->offset_ms : 0) - jump->offset_ms;
  }
  jumps = std::move(kept);
}

void AgeClock::drop_gaps() {
  std::erase_if(state_.jumps, [](const Jump& jump) { return jump.offset_ms < 0; });
}

void AgeClock::advance(protocol::WallTime wall, protocol::Instant now) {
  const auto elapsed = std::chrono::floor<std::chrono::milliseconds>(now - at_);
  at_ += elapsed;  // the fraction of a millisecond counts in a later call
  const std::int64_t expected_ms = std::exchange(state_.now_ms, wall.milliseconds) + elapsed.count();
  for (Jump& jump : state_.jumps) jump.waited_ms += elapsed.count();
  // The jump may have happened at any time since the last call.
  add_jump({.offset_ms = expected_ms - now_ms(), .to_ms = now_ms() - elapsed.count()});
  forget_finished();
}

void AgeClock::set_grace(std::int64_t grace_ms) {
  grace_ms_ = grace_ms;
  forget_finished();
}

void AgeClock::add_jump(const Jump& jump) {
  if (std::abs(jump.offset_ms) <= kClockStepMsMax) return;
  std::vector<Jump> before = state_.jumps;
  for (std::size_t index = 0; index < before.size(); ++index) {
    const std::int64_t next_offset_ms = index + 1 < before.size() ? before[index + 1].offset_ms : 0;
    const bool is_setback = before[index].offset_ms > std::max<std::int64_t>(next_offset_ms, 0);
    Jump& earlier = state_.jumps[index];
    earlier.offset_ms += jump.offset_ms;
    if (is_setback && earlier.offset_ms < -kClockStepMsMax) earlier.waited_ms = 0;  // it becomes a gap only now
  }
  state_.jumps.push_back(jump);
  if (take_as_correction()) return;
  if (!is_beyond_tolerance(jump)) state_.jumps = std::move(before);  // an ordinary downtime passes on every clock
  if (state_.jumps.size() > kClockJumpsMax) merge_closest_jumps(state_.jumps);
}

// The last jump is a correction if it lands near an earlier clock. The clocks in between were then wrong.
bool AgeClock::take_as_correction() {
  std::vector<Jump>& jumps = state_.jumps;
  const Jump last = jumps.back();
  const auto distance_ms = [this](const Jump& jump) {
    return jump.waited_ms < grace_ms_ ? std::abs(jump.offset_ms) : INT64_MAX;
  };
  const auto right = std::ranges::min_element(jumps, {}, distance_ms);
  if (distance_ms(*right) >= std::abs(last.offset_ms) / 2) return false;

  const std::int64_t unsaved_ms = last.spans_restart ? kWaitSaveIntervalMsMax : 0;
  const auto correct = [&](const Jump& clock, std::int64_t first_ms) {
    add_correction({clock.offset_ms, first_ms, now_ms() + clock.offset_ms + unsaved_ms});
  };
  for (auto wrong = std::next(right); wrong != jumps.end(); ++wrong) {
    correct(*wrong, std::prev(wrong)->to_ms);
    right->spans_restart = right->spans_restart || wrong->spans_restart;
  }
  // While the wall clock was slow, stamp() followed the earlier clock, which had missed the downtime.
  if (last.offset_ms < 0 && right->offset_ms < 0 && right->spans_restart)
    correct(*right, right->to_ms + right->offset_ms - std::next(right)->offset_ms);
  right->to_ms = last.to_ms;
  jumps.erase(is_beyond_tolerance(*right) ? std::next(right) : right, jumps.end());
  return true;
}

void AgeClock::add_correction(const Correction& correction) {
  if (state_.corrections.size() >= kClockJumpsMax) state_.corrections.erase(state_.corrections.begin());
  state_.corrections.push_back(correction);
}

void AgeClock::forget_finished() {
  std::erase_if(state_.jumps, [this](const Jump& jump) {
    const bool is_setback = jump.offset_ms > kClockStepMsMax;
    if (jump.waited_ms < std::max(grace_ms_, is_setback ? kSetbackWaitMsMin : 0)) return false;
    if (is_setback) add_correction({jump.offset_ms, now_ms() + jump.offset_ms, now_ms() + jump.offset_ms});
    return true;
  });
  if (!state_.jumps.empty()) return;
  std::erase_if(state_.corrections,
                [this](const Correction& each) { return each.error_ms > 0 && each.last_ms < now_ms(); });
}

protocol::WallTime AgeClock::stamp() const {
  std::int64_t ahead_ms = 0;
  for (const Jump& jump : state_.jumps) ahead_ms = std::max(ahead_ms, jump.offset_ms);
  return {now_ms() + ahead_ms};
}

// Records that are still kept can have the same timestamps as a slightly slow clock. They would block their partitions,
// so such a correction lasts only for the grace period. An eighth of the age allows for the steps of retention.
bool AgeClock::applies(const Correction& correction, std::int64_t age_ms) const {
  return correction.error_ms > 0 || -correction.error_ms - age_ms > age_ms / 8 ||
         now_ms() - gap_ms() - (correction.last_ms - correction.error_ms) < grace_ms_;
}

bool AgeClock::keeps_slow_stamps(std::int64_t age_ms) const {
  return std::ranges::any_of(state_.corrections, [&](const Correction& each) {
    return each.error_ms < 0 && applies(each, age_ms) && !is_older(each.last_ms, age_ms);
  });
}

// Where several clocks can have made a timestamp, the one that makes it youngest decides. The wall clock can have made
// any that is not in the future. A clock that is ahead claims those that are nearer to it, which leaves out mere skew.
std::int64_t AgeClock::corrected_ms(std::int64_t stamp_ms, std::int64_t age_ms) const {
  std::optional<std::int64_t> latest_ms;
  const auto consider = [&](std::int64_t error_ms) {
    latest_ms = std::max(latest_ms.value_or(INT64_MIN), stamp_ms - error_ms);
  };
  const auto is_nearer = [&](std::int64_t ahead_ms) { return ahead_ms > 0 && stamp_ms > now_ms() + ahead_ms / 2; };
  if (stamp_ms <= now_ms() + kClockStepMsMax) consider(0);
  for (const Jump& jump : state_.jumps)
    if (jump.offset_ms > 0) consider(is_nearer(jump.offset_ms) ? jump.offset_ms : 0);
  for (const Correction& each : state_.corrections) {
    if ((stamp_ms >= each.first_ms && stamp_ms <= each.last_ms && applies(each, age_ms)) ||
        (is_nearer(each.error_ms) && stamp_ms <= each.last_ms + kClockSaveIntervalMs))
      consider(each.error_ms);
  }
  return latest_ms.value_or(stamp_ms);
}

std::int64_t AgeClock::wait_left_ms(const Jump& jump, std::int64_t age_ms) const {
  return jump.offset_ms < 0 ? std::max(std::min(grace_ms_, age_ms), jump.waited_ms) - jump.waited_ms : 0;
}

// A timestamp from after a gap needs no case of its own: the wait is over by the time that it is due.
std::int64_t AgeClock::due_ms(std::int64_t stamp_ms, std::int64_t age_ms) const {
  const std::int64_t by_wall_ms = clamped_sum_ms(corrected_ms(stamp_ms, age_ms), age_ms);
  std::int64_t latest_ms = by_wall_ms;
  for (const Jump& jump : state_.jumps) {
    if (const std::int64_t left_ms = wait_left_ms(jump, age_ms); left_ms > 0)
      latest_ms =
          std::max(latest_ms, std::min(clamped_sum_ms(by_wall_ms, -jump.offset_ms), clamped_sum_ms(now_ms(), left_ms)));
  }
  return latest_ms;
}

std::int64_t AgeClock::cutoff_ms(std::int64_t age_ms, std::int64_t at_ms) const {
  std::int64_t counted_ms = at_ms;
  for (const Jump& jump : state_.jumps) {
    if (const std::int64_t left_ms = wait_left_ms(jump, age_ms); left_ms > 0 && left_ms >= at_ms - now_ms())
      counted_ms = std::min(counted_ms, at_ms + jump.offset_ms);
  }
  return clamped_sum_ms(counted_ms, -age_ms);
}

std::int64_t AgeClock::gap_ms() const {
  std::int64_t longest_ms = 0;
  for (const Jump& jump : state_.jumps) longest_ms = std::max(longest_ms, -jump.offset_ms);
  return longest_ms;
}

std::int64_t AgeClock::wait_left_ms() const {
  std::int64_t longest_ms = 0;
  for (const Jump& jump : state_.jumps) longest_ms = std::max(longest_ms, wait_left_ms(jump, INT64_MAX));
  return longest_ms;
}

}  // namespace braid::storage

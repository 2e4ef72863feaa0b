#include "broker/replication/machine/log_latency.h"

#include <algorithm>

#include "broker/replication/machine/limits.h"

namespace braid::broker {

bool LogLatency::advance(const Sample& sample, Duration elapsed, const Peers& peers, Duration slow_time) {
  period_age_ += elapsed;
  if (period_age_ >= kLatencyPeriod) {
    period_age_ = {};
    peaks_ = {std::nullopt, peaks_.front()};
  }
  if (age_) *age_ += elapsed;
  const bool was_waiting = previous_.awaited > previous_.reached;
  const bool is_waiting_slowly = was_waiting && time_wait(sample, elapsed, peers.fastest);
  const bool is_long = was_waiting && is_slow(wait_, peers.fastest);
  const bool has_wait_ended = was_waiting && sample.reached != previous_.reached;
  track_quick_waits(has_wait_ended, elapsed);
  if (has_wait_ended) {
    age_ = Duration{};
    was_long_ = is_long && sample.has_shared_bytes;
  }
  if (sample.reached != previous_.reached) wait_ = counted_ = {};
  previous_ = sample;
  const std::chrono::milliseconds before = slow_;
  // A long wait that does not count is no sign of recovery either.
  if (is_waiting_slowly || !is_long || before.count() == 0) judge(is_waiting_slowly, elapsed, peers, slow_time);
  return slow_ != before;
}

std::optional<LogLatency::Duration> LogLatency::recent() const {
  const std::optional<Duration> peak = std::max(peaks_.front(), peaks_.back());
  const bool is_quick_again = slow_.count() > 0 && quick_peak_ && quick_time_ >= kQuickAgainTime;
  return is_quick_again ? std::min(peak, quick_peak_) : peak;
}

void LogLatency::track_quick_waits(bool has_wait_ended, Duration elapsed) {
  quick_time_ += elapsed;
  if (2 * wait_ >= kSlowLatencyMin) {
    quick_time_ = {};
    quick_peak_.reset();
  } else if (has_wait_ended) {
    quick_peak_ = std::max(quick_peak_.value_or(wait_), wait_);
  }
}

bool LogLatency::time_wait(const Sample& sample, Duration elapsed, std::optional<Duration> fastest_peer) {
  wait_ += elapsed;
  peaks_.front() = std::max(peaks_.front().value_or(wait_), wait_);
  if (!is_slow(std::chrono::duration_cast<Duration>(wait_ * sample.shared_part), fastest_peer)) {
    // Only its end shows all that a wait has written.
    if (sample.reached != previous_.reached && counted_ != Duration{}) {
      slow_total_ -= std::min(slow_total_, counted_);
      slow_waits_ = std::max(slow_waits_ - 1, 0);
    }
    return false;
  }
  if (counted_ == Duration{}) slow_waits_ = std::min(slow_waits_ + 1, kSlowWaitsMin);
  slow_total_ += wait_ - counted_;
  counted_ = wait_;
  return true;
}

bool LogLatency::is_slow(Duration delay, std::optional<Duration> fastest_peer) const {
  if (slow_.count() > 0)
    return 2 * delay >= std::max<Duration>(kSlowLatencyMin, kSlowLatencyFactor * fastest_peer.value_or(Duration{}));
  return fastest_peer && delay >= std::max<Duration>(kSlowLatencyMin, kSlowLatencyFactor * *fastest_peer);
}

void LogLatency::judge(bool is_waiting_slowly, Duration elapsed, const Peers& peers, Duration slow_time) {
  if (!is_waiting_slowly) slow_total_ -= std::min(slow_total_, elapsed / kSlowTimeDecayDivisor);
  if (slow_total_ == Duration{}) slow_waits_ = 0;
  normal_ += elapsed;
  const auto latency = std::chrono::ceil<std::chrono::milliseconds>(recent().value_or(Duration{}));
  if (slow_.count() == 0) {
    if (normal_ >= kSlowMemory * slow_time) hold_ = {};
    const Duration required = slow_waits_ == kSlowWaitsMin ? slow_time : 2 * slow_time;
    if (!is_waiting_slowly || slow_waits_ < kSlowWaitsMin - 1 || slow_total_ < required) return;
    if (!is_slow(latency, peers.fastest_active)) return;
    hold_ = std::clamp(2 * hold_, kSlowHoldMin * slow_time, kSlowHoldMax * slow_time);
  }
  if (is_waiting_slowly && latency >= 2 * slow_) slow_ = latency;
  slow_total_ = std::min(slow_total_, slow_time);
  if (2 * slow_total_ >= slow_time) normal_ = {};
  if (normal_ >= hold_) slow_ = {};
}

}  // namespace braid::broker

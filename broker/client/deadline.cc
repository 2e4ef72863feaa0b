#include "broker/client/deadline.h"

#include <fmt/core.h>
#include <poll.h>

#include <algorithm>
#include <csignal>
#include <cstdint>

namespace braid::client {
namespace {

volatile std::sig_atomic_t caught_signal = 0;

void note_signal(int number) { caught_signal = number; }

}  // namespace

void catch_interrupts() {
  for (const int number : {SIGINT, SIGTERM, SIGHUP}) {
    const bool under_nohup = std::signal(number, note_signal) == SIG_IGN && number == SIGHUP;
    if (under_nohup) std::signal(number, SIG_IGN);
  }
}

int interrupt_signal() { return caught_signal; }

bool wait_for_events(int descriptor, short events, double seconds) {
  constexpr std::int64_t kNanosecondsPerSecond = 1'000'000'000;
  const auto nanoseconds = static_cast<std::int64_t>(std::max(seconds, 0.0) * kNanosecondsPerSecond);
  const timespec timeout{nanoseconds / kNanosecondsPerSecond, nanoseconds % kNanosecondsPerSecond};
  pollfd watched{descriptor, events, 0};
  return ::ppoll(&watched, 1, &timeout, nullptr) > 0;
}

Deadline Deadline::uninterruptible() const {
  Deadline copy = *this;
  copy.interruptible_ = false;
  return copy;
}

Deadline Deadline::within(double seconds) const {
  if (seconds_left() <= seconds) return *this;
  Deadline shorter(seconds, cancelled_);
  shorter.interruptible_ = interruptible_;
  return shorter;
}

Outcome<> Deadline::check(std::string_view what) const {
  if (interruptible_ && caught_signal != 0) return Failure{"interrupted"};
  if (cancelled_ != nullptr && cancelled_->load()) return Failure{"cancelled"};
  if (seconds_left() <= 0) return Failure{fmt::format("timed out after {:.4g} s waiting for {}", seconds_, what)};
  return {};
}

Outcome<> Deadline::wait(int descriptor, short events, std::string_view what) const {
  while (true) {
    TRY_DO(check(what));
    if (wait_for_events(descriptor, events, kWaitSliceSeconds)) return {};
  }
}

Outcome<> Deadline::poll(std::string_view what, const std::function<Outcome<bool>()>& condition) const {
  constexpr double kPauseShare = 0.05;
  constexpr double kPauseSecondsMin = 0.0005;
  constexpr double kPauseSecondsMax = 0.5;
  const double begin = seconds_now();
  while (true) {
    TRY_DO(check(what));
    TRY(const bool met, condition());
    if (met) return {};
    wait_for_events(-1, 0, std::clamp((seconds_now() - begin) * kPauseShare, kPauseSecondsMin, kPauseSecondsMax));
  }
}

}  // namespace braid::client

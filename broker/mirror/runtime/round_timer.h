#pragma once

#include <algorithm>
#include <boost/asio/awaitable.hpp>
#include <chrono>
#include <optional>
#include <utility>

#include "broker/mirror/limits.h"
#include "broker/mirror/runtime/mirror_context.h"
#include "broker/runtime/backoff.h"
#include "broker/runtime/trigger.h"

namespace braid::broker {

/// Paces the rounds of a coroutine that polls the source. Lane only.
class RoundTimer {
 public:
  /// The context must outlive this object.
  RoundTimer(const MirrorContext& context, std::chrono::milliseconds interval)
      : context_(context),
        interval_(interval),
        shortest_(std::min(interval, kMirrorRetryPause)),
        trigger_(context.loop()) {}

  /// Something has changed.
  void hurry() { ask(urgent_); }
  /// Something has failed. Repeated failures slow the rounds down to the interval.
  void retry() { ask(retries_); }
  /// Asks for a round that leaves nothing out.
  void refresh() {
    refreshes_ = true;
    hurry();
  }

  /// Returns when the next round should begin, and whether it is a refresh.
  boost::asio::awaitable<bool> next() {
    const protocol::Instant ended = context_.now();
    while (true) {
      const std::chrono::milliseconds pause = urgent_ ? shortest_ : retries_ ? backoff_.pause() : interval_;
      const auto left = ended + pause - context_.now();
      if (left <= left.zero()) break;
      static_cast<void>(co_await trigger_.wait(left));
    }
    backoff_.next();
    if (!retries_) backoff_.reset();
    is_periodic_ = !urgent_ && !retries_;
    urgent_ = retries_ = false;
    began_ = context_.now();
    co_return std::exchange(refreshes_, false);
  }

  protocol::Instant began() const { return began_; }
  /// Nobody has asked for the current round.
  bool is_periodic() const { return is_periodic_; }
  /// The current round was a refresh, and has succeeded.
  void refreshed() { refreshed_ = began_; }
  std::int64_t refresh_age_ms() const {
    return refreshed_ ? std::chrono::ceil<std::chrono::milliseconds>(context_.now() - *refreshed_).count() : kNeverMs;
  }

 private:
  void ask(bool& flag) {
    if (!std::exchange(flag, true)) trigger_.fire();
  }

  const MirrorContext& context_;
  const std::chrono::milliseconds interval_;
  const std::chrono::milliseconds shortest_;
  Backoff backoff_{shortest_, interval_};
  Trigger trigger_;
  protocol::Instant began_ = {};
  std::optional<protocol::Instant> refreshed_;
  bool urgent_ = true;
  bool retries_ = false;
  bool refreshes_ = false;
  bool is_periodic_ = false;
};

}  // namespace braid::broker

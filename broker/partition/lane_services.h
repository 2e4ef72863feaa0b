#pragma once

#include <boost/asio/awaitable.hpp>
#include <chrono>
#include <functional>
#include <utility>
#include <vector>

#include "broker/partition/ack_queue.h"
#include "broker/partition/deadlines.h"
#include "broker/partition/pending_operations.h"
#include "broker/runtime/lane.h"
#include "protocol/base/clock.h"
#include "storage/clock/age_clock.h"

namespace braid::broker {

/// The lane together with what all of its jobs share: clocks, deadlines, and waiting for any store to make progress.
/// Apart from the functions of Lane, clock() and steady_now(), it is used on the lane only.
class LaneServices final : public Lane {
 public:
  /// The loop and the clock must outlive this object.
  LaneServices(boost::asio::io_context& context, const protocol::Clock& time)
      : LaneServices(context, time, storage::AgeClock(time.wall_now(), time.now())) {}
  LaneServices(boost::asio::io_context& context, const protocol::Clock& time, storage::AgeClock restored)
      : Lane(context), clock_(time), ages_(std::move(restored)), deadlines_(context, time) {}

  const protocol::Clock& clock() const { return clock_; }
  /// The clock by which everything expires, advanced to the present.
  storage::AgeClock& ages() {
    ages_.advance(clock_.wall_now(), clock_.now());
    return ages_;
  }
  /// The monotonic clock, counted from the wall time at startup. It is for pauses and intervals, never for an expiry.
  protocol::WallTime steady_now() const {
    return {started_wall_.milliseconds +
            std::chrono::floor<std::chrono::milliseconds>(clock_.now() - started_).count()};
  }
  Deadlines& deadlines() { return deadlines_; }
  PendingOperations& pending() { return pending_; }

  /// Waits until any store has written or finished a task, so that what failed with not_yet can be retried.
  boost::asio::awaitable<void> moved();
  /// The same with a deadline. Returns false if that has passed.
  boost::asio::awaitable<bool> moved_by(protocol::Instant deadline);
  /// Resumes the callers of moved().
  void wake_moved();
  /// The store with the metadata has failed, and the process is about to exit.
  bool failed() const { return failed_; }

 private:
  friend class StoreSet;

  const protocol::Clock& clock_;
  const protocol::Instant started_ = clock_.now();
  const protocol::WallTime started_wall_ = clock_.wall_now();
  storage::AgeClock ages_;
  Deadlines deadlines_;
  PendingOperations pending_;
  std::function<void()> wake_writers_;
  std::vector<AckWaiter*> moved_waiters_;
  bool failed_ = false;
};

}  // namespace braid::broker

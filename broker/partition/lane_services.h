#pragma once

#include <boost/asio/awaitable.hpp>
#include <functional>
#include <utility>
#include <vector>

#include "broker/partition/ack_queue.h"
#include "broker/partition/deadlines.h"
#include "broker/partition/pending_operations.h"
#include "broker/runtime/age_clock.h"
#include "broker/runtime/lane.h"
#include "protocol/base/clock.h"

namespace braid::broker {

/// The lane together with what all of its jobs share: clocks, deadlines, and waiting for any store to make progress.
/// Apart from the functions of Lane and the clocks, it is used on the lane only.
class LaneServices final : public Lane {
 public:
  /// The loop and the clock must outlive this object.
  LaneServices(boost::asio::io_context& context, const protocol::Clock& time)
      : Lane(context), clock_(time), age_clock_(time), deadlines_(context, time) {}

  const protocol::Clock& clock() const { return clock_; }
  const AgeClock& age_clock() const { return age_clock_; }
  /// The time by which producers and committed offsets expire.
  protocol::WallTime age_now() const { return age_clock_.now(); }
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
  const AgeClock age_clock_;
  Deadlines deadlines_;
  PendingOperations pending_;
  std::function<void()> wake_writers_;
  std::vector<AckWaiter*> moved_waiters_;
  bool failed_ = false;
};

}  // namespace braid::broker

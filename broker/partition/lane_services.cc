#include "broker/partition/lane_services.h"

#include "broker/partition/suspended_ack.h"

namespace braid::broker {

boost::asio::awaitable<void> LaneServices::moved() {
  SuspendedAck waiter(loop());
  moved_waiters_.push_back(&waiter);
  wake_writers_();
  static_cast<void>(co_await waiter.wait());
}

boost::asio::awaitable<bool> LaneServices::moved_by(protocol::Instant deadline) {
  SuspendedAck waiter(loop());
  moved_waiters_.push_back(&waiter);
  deadlines_.add(waiter, deadline);
  wake_writers_();
  const bool has_moved = co_await waiter.wait();
  if (!has_moved) std::erase(moved_waiters_, &waiter);
  co_return has_moved;
}

void LaneServices::wake_moved() {
  std::vector<AckWaiter*> waiters;
  waiters.swap(moved_waiters_);
  for (AckWaiter* const waiter : waiters) waiter->acknowledged(true);
}

}  // namespace braid::broker

#include "broker/api/data/fetch_wait.h"

#include <algorithm>
#include <boost/asio/async_result.hpp>
#include <boost/asio/use_awaitable.hpp>
#include <chrono>

#include "broker/api/data/fetch_memory.h"
#include "broker/limits.h"
#include "broker/runtime/client_scheduler.h"
#include "broker/runtime/spawn.h"

namespace braid::broker {
namespace {

/// Continues the calling coroutine as new work of its client, in that client's turn.
boost::asio::awaitable<void> await_client_turn(ClientScheduler& scheduler) {
  const auto enqueue = [&scheduler](auto resume) {
    scheduler.enqueue(WorkScope::current_account(), std::move(resume));
  };
  return boost::asio::async_initiate<const boost::asio::use_awaitable_t<>&, void()>(enqueue,
                                                                                    boost::asio::use_awaitable);
}

}  // namespace

boost::asio::awaitable<bool> FetchWait::until(Condition condition) {
  if (condition.needs_memory) queue_for_memory();
  bool has_expired = false;
  if (condition.missing_bytes == 0) {
    co_await yield_to(node_.lane.loop());
  } else {
    has_expired = co_await await_wake_up(condition);
  }
  // One append can wake thousands of one user's fetches. On a busy lane, they must not pass other users' requests.
  ClientScheduler& scheduler = ClientScheduler::of(node_.lane.loop());
  if (WorkScope::current_account() != nullptr && !scheduler.is_free()) co_await await_client_turn(scheduler);
  co_return has_expired;
}

boost::asio::awaitable<bool> FetchWait::await_wake_up(Condition condition) {
  missing_bytes_ = condition.missing_bytes;
  session_.on_news = [this](std::size_t appended_bytes) { on_partition_changed(appended_bytes); };
  node_.fetch_sessions.waits(*this);
  bool has_expired = false;
  while (!has_expired) {
    // A client may ask to wait for weeks and then disconnect, so a long wait is interrupted to check for that.
    const Trigger::Duration timeout = std::min<Trigger::Duration>(condition.deadline - node_.clock.now(),
                                                                  std::chrono::milliseconds(kFetchClientLookMs));
    const bool was_woken = co_await wake_up_.wait(timeout);
    if (was_woken) break;
    has_expired = node_.clock.now() >= condition.deadline || connection_.expired() || promise_.is_pointless();
  }
  WaitingFetch::unlink();
  session_.on_news = nullptr;
  co_return has_expired;
}

void FetchWait::on_partition_changed(std::size_t appended_bytes) {
  missing_bytes_ -= std::min(missing_bytes_, appended_bytes);
  const bool is_append = appended_bytes > 0;
  if (!is_append || missing_bytes_ == 0) wake_up_.fire();
}

void FetchWait::queue_for_memory() {
  if (queued_ != nullptr) return;
  queued_ = std::make_shared<FetchWait*>(this);
  const auto on_granted = [weak = std::weak_ptr(queued_)](ByteShare granted) {
    const auto queued = weak.lock();
    if (!queued) return;
    FetchWait& self = **queued;
    self.queued_.reset();
    self.granted_ = std::move(granted);
    self.wake_up_.fire();
  };
  if (!queue_for_fetch_memory(node_, on_granted)) queued_.reset();
}

}  // namespace braid::broker

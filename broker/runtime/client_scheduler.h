#pragma once

#include <boost/asio/awaitable.hpp>
#include <boost/asio/io_context.hpp>
#include <chrono>
#include <cstddef>
#include <deque>
#include <utility>

#include "broker/runtime/client_account.h"
#include "broker/runtime/fair_queue.h"
#include "broker/runtime/job.h"
#include "broker/runtime/limits.h"
#include "broker/runtime/mailbox.h"
#include "broker/runtime/system_clock.h"
#include "broker/runtime/timer.h"
#include "protocol/base/clock.h"

namespace braid::broker {

/// Rations an event loop's time for clients. A loop runs its ready handlers in order, so the broker's own work would
/// otherwise wait for every client that has a request, at each of its steps. Client work runs at once until it has used
/// kClientSlice. The rest waits here, and gets another slice after the loop's other handlers have run. Used on the
/// loop's thread.
class ClientScheduler final : public boost::asio::io_context::service {
 public:
  using Duration = std::chrono::nanoseconds;
  static inline boost::asio::execution_context::id id;

  /// Any thread. The loop owns its scheduler. Jobs that have not run are destroyed with it.
  static ClientScheduler& of(boost::asio::io_context& loop) { return boost::asio::use_service<ClientScheduler>(loop); }

  explicit ClientScheduler(boost::asio::io_context& loop) : service(loop), pause_(loop) {}

  /// Replaces the machine's clock. `clock` must outlive the loop's run.
  void use_clock(const protocol::Clock& clock) { clock_ = &clock; }
  protocol::Instant now() const { return clock_->now(); }

  /// Whether new work may start now. The caller then does it in a WorkScope.
  bool is_free() const { return used_ < kClientSlice && waiting_.empty() && started_.empty(); }
  /// Queues new work for its turn.
  void enqueue(SharedAccount account, Job job);
  /// Does new work now or in its turn. Without an account, the job is the broker's own and never waits.
  template <class Function>
  void run(const SharedAccount& account, Function&& job) {
    if (account != nullptr && !is_free()) return enqueue(account, std::forward<Function>(job));
    const WorkScope scope(*this, account);
    job();
  }
  /// Continues a request that had to wait. Such jobs keep their order, and come before new work.
  void resume(SharedAccount account, Job job);

  /// For WorkScope.
  void spend(Duration time);
  std::size_t queued_count() const { return waiting_.size() + started_.size(); }

 private:
  void schedule_slice();
  void run_slice();
  void shutdown() override;

  const SystemClock system_clock_;
  const protocol::Clock* clock_ = &system_clock_;
  FairQueue waiting_;
  std::deque<Job> started_;
  Duration used_{0};  // of the current slice
  bool is_scheduled_ = false;
  Timer pause_;
};

// These pass the calling thread's account on to `loop`, from any thread. Without an account, nothing waits.

/// Runs `job` in its turn, and never before this returns. The jobs of one connection keep their order.
template <class Function>
void post_for_client(boost::asio::io_context& loop, Function job) {
  Mailbox::of(loop).post([&scheduler = ClientScheduler::of(loop), account = WorkScope::current_account(),
                          work = std::move(job)] mutable { scheduler.run(account, std::move(work)); });
}
/// Starts `task` in its turn. Each of its steps is client work.
void spawn_for_client(boost::asio::io_context& loop, boost::asio::awaitable<void> task);
/// Also calls `done` on the loop when the task has ended, but never before this returns.
void spawn_for_client(boost::asio::io_context& loop, boost::asio::awaitable<void> task, Job done);

/// Runs `task` as work for `account`, while the calling coroutine of `loop` waits.
boost::asio::awaitable<void> run_for_client(boost::asio::io_context& loop, SharedAccount account,
                                            boost::asio::awaitable<void> task);

}  // namespace braid::broker

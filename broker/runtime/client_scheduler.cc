#include "broker/runtime/client_scheduler.h"

#include <algorithm>
#include <boost/asio/any_io_executor.hpp>
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/execution.hpp>
#include <exception>

#include "broker/runtime/spawn.h"
#include "broker/runtime/wake.h"

namespace braid::broker {
namespace {

namespace asio = boost::asio;

/// Asio resumes a coroutine through its executor, whatever it has waited for. This one makes each step client work.
/// `kMayBlock` is Asio's "blocking" property; as a member it would make the executor too large to be stored inline.
template <bool kMayBlock>
class ClientExecutor {
 public:
  ClientExecutor(ClientScheduler& scheduler, SharedAccount account)
      : scheduler_(&scheduler), account_(std::move(account)) {}

  bool operator==(const ClientExecutor&) const noexcept = default;

  asio::io_context& query(asio::execution::context_t /*property*/) const noexcept {
    return scheduler_->get_io_context();
  }
  static constexpr asio::execution::blocking_t query(asio::execution::blocking_t /*property*/) noexcept {
    if constexpr (kMayBlock) return asio::execution::blocking_t::possibly_t();
    return asio::execution::blocking_t::never_t();
  }
  ClientExecutor<false> require(asio::execution::blocking_t::never_t /*property*/) const {
    return {*scheduler_, account_};
  }

  template <class Function>
  void execute(Function function) const {
    asio::io_context& loop = scheduler_->get_io_context();
    if (kMayBlock && loop.get_executor().running_in_this_thread())
      return scheduler_->resume(account_, std::move(function));
    post_to(loop, [scheduler = scheduler_, account = account_, step = std::move(function)] mutable {
      scheduler->resume(std::move(account), std::move(step));
    });
  }

 private:
  ClientScheduler* scheduler_;
  SharedAccount account_;
};

/// On the scheduler's loop, in a WorkScope.
void start_client_task(ClientScheduler& scheduler, asio::awaitable<void> task, Job done) {
  const asio::any_io_executor executor = ClientExecutor<true>(scheduler, WorkScope::current_account());
  asio::co_spawn(executor, std::move(task),
                 [job = std::move(done)](const std::exception_ptr& /*none is thrown*/) mutable { job(); });
}

void start_in_turn(ClientScheduler& scheduler, const SharedAccount& account, asio::awaitable<void> task, Job done) {
  scheduler.run(account, [&scheduler, moved = std::move(task), ended = std::move(done)] mutable {
    start_client_task(scheduler, std::move(moved), std::move(ended));
  });
}

}  // namespace

void ClientScheduler::enqueue(SharedAccount account, Job job) {
  const FairQueue::Sender sender = account->sender();
  const Duration expected_cost = account->expected_cost();
  waiting_.push(sender, expected_cost, [this, owner = std::move(account), work = std::move(job)] mutable {
    const WorkScope scope(*this, owner);
    work();
  });
  schedule_slice();
}

void ClientScheduler::resume(SharedAccount account, Job job) {
  if (WorkScope::current_account() != nullptr || (used_ < kClientSlice && started_.empty())) {
    const WorkScope scope(*this, std::move(account));
    return job();
  }
  started_.emplace_back([this, owner = std::move(account), work = std::move(job)] mutable {
    const WorkScope scope(*this, owner);
    work();
  });
  schedule_slice();
}

// Renewing the slice in every round of the loop would cost a system call per request. It is renewed when half is used,
// so a loop with short rounds never queues a job.
void ClientScheduler::spend(Duration time) {
  used_ += time;
  if (used_ >= kClientSlice / 2) schedule_slice();
}

void ClientScheduler::schedule_slice() {
  if (!std::exchange(is_scheduled_, true)) post_to(get_io_context(), [this] { run_slice(); });
}

void ClientScheduler::run_slice() {
  if (used_ >= kOverrunSliceMin) {
    pause_.expires_after(std::min<Duration>(used_ / kOverrunPauseDivisor, kOverrunPauseMax));
    used_ = kClientSlice;
    return pause_.on_expiry([this] { run_slice(); });
  }
  used_ = {};
  while (!started_.empty() && used_ < kClientSlice) {
    Job job = std::move(started_.front());
    started_.pop_front();
    job();
  }
  // Long requests that have started must not keep all new ones out.
  for (bool is_first = true; !waiting_.empty() && (is_first || used_ < kClientSlice); is_first = false) {
    FairQueue::Entry next = waiting_.pop();
    const Duration before = used_;
    next.job();
    waiting_.charge(next.sender.user, used_ - before);
  }
  is_scheduled_ = false;
  if (used_ >= kClientSlice / 2 || queued_count() > 0) schedule_slice();
}

void ClientScheduler::shutdown() {
  started_.clear();
  while (!waiting_.empty()) waiting_.pop();
}

void spawn_for_client(asio::io_context& loop, asio::awaitable<void> task) {
  if (WorkScope::current_account() == nullptr) return spawn(loop, std::move(task));
  spawn_for_client(loop, std::move(task), [] {});
}

void spawn_for_client(asio::io_context& loop, asio::awaitable<void> task, Job done) {
  const SharedAccount& current = WorkScope::current_account();
  if (current == nullptr) return spawn(loop, std::move(task), std::move(done));
  ClientScheduler& scheduler = ClientScheduler::of(loop);
  if (loop.get_executor().running_in_this_thread())
    return start_client_task(scheduler, std::move(task), std::move(done));  // this is the client's turn
  post_to(loop, [&scheduler, account = current, moved = std::move(task), ended = std::move(done)] mutable {
    start_in_turn(scheduler, account, std::move(moved), std::move(ended));
  });
}

asio::awaitable<void> run_for_client(asio::io_context& loop, SharedAccount account, asio::awaitable<void> task) {
  Wake ended(loop);
  start_in_turn(ClientScheduler::of(loop), account, std::move(task), [&ended] { ended.now(); });
  co_await ended.wait();
}

}  // namespace braid::broker

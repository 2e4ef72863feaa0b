#include "broker/runtime/workers.h"

#include <boost/asio/post.hpp>
#include <boost/asio/thread_pool.hpp>
#include <deque>
#include <mutex>
#include <utility>

#include "broker/runtime/client_account.h"
#include "broker/runtime/limits.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/wake.h"
#include "storage/env/start_thread.h"

namespace braid::broker {
namespace {

/// The jobs of one pool. The broker's own come first, in order. Users take turns with the rest.
class WorkerQueue final : public boost::asio::execution_context::service {
 public:
  static inline boost::asio::execution_context::id id;

  explicit WorkerQueue(boost::asio::execution_context& pool) : service(pool) {}

  void push(const SharedAccount& account, Job job) {
    const std::lock_guard lock(mutex_);
    if (account == nullptr) return own_.push_back(std::move(job));
    clients_.push(account->sender(), account->expected_cost(), [account, work = std::move(job)] mutable {
      const WorkScope scope(account);
      work();
    });
  }

  Job pop() {
    const std::lock_guard lock(mutex_);
    if (own_.empty()) {
      FairQueue::Entry next = clients_.pop();
      clients_.charge(next.sender.user, kClientTurn);  // jobs overlap, so a turn is one job
      return std::move(next.job);
    }
    Job job = std::move(own_.front());
    own_.pop_front();
    return job;
  }

 private:
  void shutdown() override {
    own_.clear();
    while (!clients_.empty()) clients_.pop();
  }

  std::mutex mutex_;
  std::deque<Job> own_;
  FairQueue clients_;
};

}  // namespace

// The pool starts no threads itself, because its constructor hangs if one of them fails to start.
Workers::Workers(std::size_t threads) : pool_(std::make_unique<boost::asio::thread_pool>(0)) {
  while (threads_.size() < threads)
    threads_.push_back(storage::start_thread<std::jthread>([&pool = *pool_] { pool.attach(); }));
}

Workers::~Workers() { stop(); }

void Workers::run(Job work) {
  auto& queue = boost::asio::use_service<WorkerQueue>(*pool_);
  queue.push(WorkScope::current_account(), std::move(work));
  boost::asio::post(*pool_, [&queue] { queue.pop()(); });
}

boost::asio::awaitable<void> Workers::run_and_wait(boost::asio::io_context& loop, Job work) {
  Wake wake(loop);
  run([&work, &loop, &wake] {
    work();
    post_to(loop, [&wake] { wake.now(); });
  });
  co_await wake.wait();
}

void Workers::stop() {
  pool_->stop();
  threads_.clear();
}

}  // namespace braid::broker

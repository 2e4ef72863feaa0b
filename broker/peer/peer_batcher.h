#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <deque>
#include <functional>
#include <map>
#include <span>
#include <utility>
#include <vector>

#include "broker/peer/limits.h"
#include "broker/runtime/spawn.h"
#include "broker/runtime/wake.h"
#include "broker/transport/dial.h"

namespace braid::broker {

/// Lets concurrent callers share their requests to another broker. A job waits only while kPeerBatchesMax requests
/// to that broker are in flight. Each queued job is a suspended caller, which bounds the queue. One thread.
template <class Job>
class PeerBatcher {
 public:
  /// Sends one request, and stores the results where the jobs point.
  using Send = std::function<boost::asio::awaitable<void>(const HostPort&, std::span<const Job>)>;

  PeerBatcher(boost::asio::io_context& loop, Send send) : loop_(loop), send_(std::move(send)) {}

  /// Returns when the job's request has succeeded or failed.
  boost::asio::awaitable<void> submit(HostPort address, Job job) {
    Wake done(loop_);
    Queue& queue = queues_[address];
    queue.waiting.emplace_back(job, &done);
    if (queue.senders < kPeerBatchesMax) {
      ++queue.senders;
      spawn(loop_, drain(std::move(address)));
    }
    co_await done.wait();
  }

 private:
  struct Queue {
    std::deque<std::pair<Job, Wake*>> waiting;
    std::size_t senders = 0;
  };

  boost::asio::awaitable<void> drain(HostPort address) {
    Queue& queue = queues_.at(address);
    while (!queue.waiting.empty()) {
      std::vector<Job> jobs;
      std::vector<Wake*> callers;
      for (; !queue.waiting.empty() && jobs.size() < kPeerBatchJobsMax; queue.waiting.pop_front()) {
        jobs.push_back(queue.waiting.front().first);
        callers.push_back(queue.waiting.front().second);
      }
      co_await send_(address, jobs);
      for (Wake* const caller : callers) caller->now();
    }
    if (--queue.senders == 0) queues_.erase(address);
  }

  boost::asio::io_context& loop_;
  const Send send_;
  std::map<HostPort, Queue> queues_;
};

}  // namespace braid::broker

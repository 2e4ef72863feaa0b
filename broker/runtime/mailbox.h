#pragma once

#include <boost/asio/io_context.hpp>
#include <mutex>
#include <vector>

#include "broker/runtime/job.h"

namespace braid::broker {

class TurnMeter;

/// Jobs for an event loop from other threads. Waking a thread costs more than a small request does, so a loop that
/// posts several jobs in one turn wakes their target once, at the end of that turn. Jobs run in the order of posting,
/// but in no order with handlers that are posted to the loop directly. Any thread.
class Mailbox final : public boost::asio::io_context::service {
 public:
  static inline boost::asio::execution_context::id id;

  /// The loop owns its mailbox. Jobs that have not run are destroyed with it.
  static Mailbox& of(boost::asio::io_context& loop) { return boost::asio::use_service<Mailbox>(loop); }
  /// Runs `loop` on the calling thread. Threads that do not use this wake the target with every job.
  /// `meter` may be null.
  static void run_loop(boost::asio::io_context& loop, TurnMeter* meter = nullptr);

  explicit Mailbox(boost::asio::io_context& loop) : service(loop) {}

  void post(Job job);

 private:
  void wake();
  void run_jobs();
  void shutdown() override;

  std::vector<Job> running_;  // the loop's
  std::mutex mutex_;
  // Under the mutex.
  std::vector<Job> jobs_;
  bool woken_ = false;
};

}  // namespace braid::broker

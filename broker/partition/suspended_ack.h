#pragma once

#include <boost/asio/awaitable.hpp>

#include "broker/partition/ack_queue.h"
#include "broker/partition/deadlines.h"
#include "broker/runtime/wake.h"

namespace braid::broker {

/// Suspends a coroutine of the lane until it is acknowledged or its deadline passes, either of which may come first.
class SuspendedAck final : public AckWaiter, public Deadline {
 public:
  explicit SuspendedAck(boost::asio::io_context& loop) : wake_(loop) {}

  void acknowledged(bool reached) override {
    reached_ = reached;
    wake_.now();
  }
  void passed() override { wake_.now(); }
  boost::asio::awaitable<bool> wait() {
    co_await wake_.wait();
    co_return reached_;
  }

 private:
  Wake wake_;
  bool reached_ = false;
};

}  // namespace braid::broker

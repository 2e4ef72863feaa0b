#pragma once

#include <boost/asio/awaitable.hpp>
#include <cstddef>
#include <memory>
#include <utility>

#include "broker/api/node.h"
#include "broker/api/reply.h"
#include "broker/partition/read/fetch_session.h"
#include "broker/runtime/byte_budget.h"
#include "broker/runtime/trigger.h"
#include "protocol/base/clock.h"

namespace braid::broker {

/// Suspends a fetch between two passes. It has the role of Kafka's fetch purgatory. Used on the lane.
class FetchWait final : private WaitingFetch {
 public:
  struct Condition {
    protocol::Instant deadline;
    std::size_t missing_bytes = 0;  // 0 only lets other work run first
    bool needs_memory = false;
  };

  /// The references must outlive this object. `connection` is the client's ClientFacts::connection_token.
  FetchWait(Node& serving, FetchSession& session, const ReplyPromise& promise, std::weak_ptr<void> connection)
      : node_(serving),
        session_(session),
        promise_(promise),
        connection_(std::move(connection)),
        wake_up_(serving.lane.loop()) {}

  /// Waits until the missing bytes have become readable, a partition has changed in another way, memory has been
  /// granted or the broker shuts down. Returns true if instead the deadline has passed or the client has hung up.
  boost::asio::awaitable<bool> until(Condition condition);
  /// Returns the memory that was granted, if any. Releasing it would send the fetch to the back of the queue.
  ByteShare take_granted_memory() { return std::move(granted_); }

 private:
  boost::asio::awaitable<bool> await_wake_up(Condition condition);
  void end_waiting() override { wake_up_.fire(); }
  void on_partition_changed(std::size_t appended_bytes);
  void queue_for_memory();

  Node& node_;
  FetchSession& session_;
  const ReplyPromise& promise_;
  const std::weak_ptr<void> connection_;
  Trigger wake_up_;
  std::size_t missing_bytes_ = 0;
  ByteShare granted_;
  std::shared_ptr<FetchWait*> queued_;  // exists while this fetch is in the queue for memory, which may outlive it
};

}  // namespace braid::broker

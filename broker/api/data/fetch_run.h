#pragma once

#include <boost/asio/awaitable.hpp>
#include <memory>

#include "broker/api/data/fetch_context.h"
#include "broker/api/data/fetch_params.h"
#include "broker/api/data/fetch_pass.h"
#include "broker/api/node.h"
#include "broker/api/request.h"
#include "broker/api/throttling.h"
#include "broker/partition/read/remote_turns.h"
#include "protocol/base/clock.h"

namespace braid::broker {

/// Where the response to a Fetch goes, and the quota that its bytes count against.
struct FetchClient {
  ReplyHead head;
  ReplyPromise promise;
  QuotaMeter quota;
  std::weak_ptr<void> connection;  // expires when the client closes its sending side
};

/// Serves one Fetch request: it makes a pass over the partitions, and waits and repeats that until it can respond.
///
/// The first pass is made of plain calls, so a fetch that need not wait starts no coroutine. The object lives on the
/// lane, and is owned through a shared_ptr by whatever it is waiting for.
class FetchRun : public std::enable_shared_from_this<FetchRun> {
 public:
  /// The node must outlive this object. The context must have a session.
  FetchRun(Node& node, FetchClient client, FetchParams params, FetchContext context);

  /// Completes the client's promise, now or later. Until then, the session refuses other requests.
  void start();

 private:
  boost::asio::awaitable<void> plan_in_steps();
  boost::asio::awaitable<void> plan_first_pass();
  void wait_for_remote_or_read();
  void read_first_pass();
  boost::asio::awaitable<void> start_after(RemoteTurns overdue);
  boost::asio::awaitable<void> wait_and_respond();
  boost::asio::awaitable<void> respond_in_steps();
  /// Starts one of this object's coroutines, and keeps the object alive until it has ended.
  void spawn_owned(boost::asio::awaitable<void> task);
  bool can_respond() const;
  protocol::Instant deadline() const;
  void respond();

  Node& node_;
  FetchClient client_;
  const FetchParams params_;
  const FetchContext context_;
  const protocol::Instant arrived_at_;
  FetchPass pass_;
};

}  // namespace braid::broker

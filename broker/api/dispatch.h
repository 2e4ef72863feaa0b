#pragma once

#include <cstdint>
#include <memory>
#include <span>

#include "broker/api/api_table.h"
#include "broker/api/loop_tools.h"
#include "broker/api/request.h"
#include "broker/metrics/request_counters.h"
#include "broker/runtime/byte_budget.h"
#include "protocol/base/arena.h"
#include "protocol/base/bytes.h"

namespace braid::broker {

/// The connection that a request came on.
struct Caller {
  ClientFacts& client;
  const ReplyAddress& address;
  ReplySlot slot;
  protocol::RecycledBytes* frame_memory = nullptr;  // see RequestContext
};

/// Takes a request's frame to its handler by the API table. Owned by one loop; one thread. Broker and node outlive it.
class Dispatcher {
 public:
  Dispatcher(std::span<const ServedApi> apis, const BrokerFacts& broker, Node& node);

  /// The request's API if that is pipelined, and otherwise null.
  const ServedApi* pipelined_api(protocol::ByteView frame) const;
  /// What is counted of the request, which is taken up now.
  RequestTrack track(protocol::ByteView frame) const;
  /// A handler may change `frame`. It keeps nothing of it, unless it takes the caller's frame_memory.
  Answer dispatch(const Caller& caller, protocol::MutableBytes frame);

  /// Of the requests that came by this loop.
  RequestCounters& counters() { return counters_; }
  const RequestCounters& counters() const { return counters_; }
  Node& node() const { return node_; }
  const protocol::Clock& clock() const;
  ByteBudget& request_bytes() const;
  ByteBudget& fetch_bytes() const;
  /// The memory that this loop's connections share for deep pipelines. Sessions may outlive the dispatcher.
  const std::shared_ptr<ByteBudget>& pipeline_bytes() const { return pipeline_bytes_; }

 private:
  Answer answer(const ServedApi& served, const Caller& caller, protocol::MutableBytes frame, std::int16_t version);

  const std::span<const ServedApi> apis_;
  const BrokerFacts& broker_;
  Node& node_;
  const std::shared_ptr<ByteBudget> pipeline_bytes_;
  protocol::Arena arena_{request_arena_bytes_max()};  // of the request being handled
  LoopTools tools_;
  RequestCounters counters_;
};

}  // namespace braid::broker

#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <utility>

#include "broker/api/dispatch.h"
#include "broker/api/request.h"
#include "broker/net/reply_queue.h"
#include "broker/net/request_reader.h"
#include "broker/runtime/byte_budget.h"
#include "protocol/base/bytes.h"
#include "protocol/base/clock.h"

namespace braid::broker {

/// The requests of one connection, from their start until their responses have been sent. One thread.
///
/// - Order: a request starts when all earlier ones have completed, unless they belong to the same pipelined API and
///   none holds it back. Requests therefore take effect one after the other, and responses leave in the same order.
/// - Muting: no request starts before the throttle time of an earlier response has passed, or after the end of a turn.
/// - Memory: no request starts while those in flight or their unsent responses hold too much, which holds back a client
///   that does not read. A pipeline without room has requests in flight, so their completion makes room again.
class RequestPipeline {
 public:
  /// The arguments must outlive each call, but not the destructor.
  RequestPipeline(Dispatcher& dispatcher, ClientFacts& client)
      : dispatcher_(dispatcher),
        client_(client),
        replies_(dispatcher.counters()),
        loop_budget_(dispatcher.pipeline_bytes()),
        loop_share_(*loop_budget_, 0) {}

  /// Where handlers send the completions that come later.
  void set_address(ReplyAddress address) { address_ = std::move(address); }
  const ReplyAddress& address() const { return address_; }

  /// The turn is over once a request has returned at or after `ends_at`, so each turn can start at least one.
  void begin_turn(protocol::Instant ends_at) { turn_ends_at_ = ends_at; }
  void end_turn() { turn_ends_at_.reset(); }
  bool has_turn() const { return turn_ends_at_.has_value(); }

  bool is_muted(protocol::Instant now) const { return now < client_.muted_until; }
  bool has_room() const;
  /// Whether the turn and the order allow this request to start.
  bool may_start(protocol::ByteView frame) const;

  /// Dispatches the request. Like complete(), it returns the refusal if the request is invalid and gets no response.
  std::optional<Refusal> start(const ReceivedRequest& request, protocol::Instant now);
  /// Takes the next place in the order for a message that has no handler. complete() must follow.
  ReplySlot reserve() { return replies_.reserve(); }
  std::optional<Refusal> complete(ReplySlot slot, Completion&& completion, protocol::Instant now);
  /// The request no longer holds back those behind it.
  void took_effect(ReplySlot slot);
  /// This many of the gathered bytes have left. Returns how many responses are complete with them.
  std::size_t sent(std::size_t bytes, protocol::Instant now);
  /// See ReplyQueue. The responses still count as unsent, so the pipeline gets no room by it.
  void trim_replies() { replies_.trim(); }
  void release_replies(std::size_t count) { replies_.release(count); }

  const ReplyQueue& replies() const { return replies_; }
  /// Whether a request has started and not completed.
  bool has_running() const { return replies_.unfulfilled() > refused_count_; }
  /// Whether the last request that started belongs to a pipelined API.
  bool is_pipelined() const { return pipelined_api_ != nullptr; }
  /// Whether it holds a part of the loop's memory for deep pipelines.
  bool is_deep() const { return loop_share_.bytes() > 0; }
  /// Whether it does so while less than half of that memory is left.
  bool holds_scarce_memory() const;

 private:
  void fulfil(ReplySlot slot, Reply&& reply, protocol::Instant now);
  void update_loop_share();

  Dispatcher& dispatcher_;
  ClientFacts& client_;
  ReplyAddress address_;
  ReplyQueue replies_;
  const std::shared_ptr<ByteBudget> loop_budget_;
  ByteShare loop_share_;
  std::optional<protocol::Instant> turn_ends_at_ = protocol::Instant::max();
  std::optional<ReplySlot> holds_back_;       // a request that has not had its effect yet
  const ServedApi* pipelined_api_ = nullptr;  // of the last request that started
  std::size_t refused_count_ = 0;             // their slots are never fulfilled
};

}  // namespace braid::broker

#include "broker/net/request_pipeline.h"

#include <algorithm>
#include <chrono>
#include <variant>

#include "broker/limits.h"

namespace braid::broker {

using protocol::Instant;

bool RequestPipeline::has_room() const {
  const std::size_t bytes = replies_.memory_bytes();
  if (bytes >= kPipelineBytesPerConnection || replies_.ready_memory_bytes() >= kReplyBytesQueuedMax) return false;
  if (replies_.in_flight() < kShallowPipelineRequestsMax) return true;
  // Requests that wait for log space hold request memory, which all other clients need too.
  const ByteBudget& request_bytes = dispatcher_.request_bytes();
  if (request_bytes.used_bytes() >= request_bytes.limit_bytes() / 2) return false;
  const std::size_t others_bytes = loop_budget_->used_bytes() - loop_share_.bytes();
  return others_bytes + 2 * bytes < loop_budget_->limit_bytes();
}

bool RequestPipeline::may_start(protocol::ByteView frame) const {
  if (holds_back_ || !has_turn()) return false;
  return replies_.unfulfilled() == 0 || (is_pipelined() && pipelined_api_ == dispatcher_.pipelined_api(frame));
}

std::optional<Refusal> RequestPipeline::start(const ReceivedRequest& request, Instant now) {
  pipelined_api_ = dispatcher_.pipelined_api(request.frame);
  RequestTrack track = dispatcher_.track(request.frame);
  track.queued = now - request.arrived_at;
  const ReplySlot slot = replies_.reserve(track);
  Answer answer = dispatcher_.dispatch({client_, address_, slot, request.memory}, request.frame);
  if (auto* refusal = std::get_if<Refusal>(&answer)) {
    ++refused_count_;
    return std::move(*refusal);
  }
  const Instant handled_at = dispatcher_.clock().now();
  if (turn_ends_at_ <= handled_at) end_turn();
  if (auto* reply = std::get_if<Reply>(&answer)) {
    fulfil(slot, std::move(*reply), handled_at);
  } else if (std::holds_alternative<NoReply>(answer)) {
    replies_.skip(slot, handled_at);
  } else {
    replies_.handled(slot, handled_at);
    const Later& later = std::get<Later>(answer);
    const bool is_unanswered = replies_.hold(slot, request.frame.size() + later.state_bytes);
    if (is_unanswered && later.holds_back) holds_back_ = slot;
  }
  update_loop_share();
  return std::nullopt;
}

std::optional<Refusal> RequestPipeline::complete(ReplySlot slot, Completion&& completion, Instant now) {
  took_effect(slot);
  if (auto* refusal = std::get_if<Refusal>(&completion)) {
    ++refused_count_;
    return std::move(*refusal);
  }
  if (auto* reply = std::get_if<Reply>(&completion)) {
    fulfil(slot, std::move(*reply), now);
  } else {
    replies_.skip(slot, now);
  }
  update_loop_share();
  return std::nullopt;
}

void RequestPipeline::took_effect(ReplySlot slot) {
  if (holds_back_ == slot) holds_back_.reset();
}

std::size_t RequestPipeline::sent(std::size_t bytes, Instant now) {
  const std::size_t complete_count = replies_.sent(bytes, now);
  update_loop_share();
  return complete_count;
}

bool RequestPipeline::holds_scarce_memory() const {
  return is_deep() && loop_budget_->used_bytes() > loop_budget_->limit_bytes() / 2;
}

void RequestPipeline::fulfil(ReplySlot slot, Reply&& reply, Instant now) {
  if (reply.throttle_ms > 0)
    client_.muted_until = std::max(client_.muted_until, now + std::chrono::milliseconds(reply.throttle_ms));
  replies_.fulfil(slot, std::move(reply), now);
}

void RequestPipeline::update_loop_share() {
  loop_share_.become(replies_.in_flight() > kShallowPipelineRequestsMax ? replies_.memory_bytes() : 0);
}

}  // namespace braid::broker

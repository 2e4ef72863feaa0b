#include "broker/api/data/produce_results.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include "broker/api/data/routing.h"
#include "broker/api/node.h"
#include "protocol/base/limits.h"

namespace braid::broker {

using protocol::ErrorCode;

ProduceResults::ProduceResults(const RequestContext& context, const protocol::ProduceRequest& request)
    : promise_(context.promise()),
      head_(context.head),
      listener_(context.node.facts.address_for(context.client.listener).listener),
      results_(request.topic_data, &protocol::ProduceRequest::TopicProduceData::partition_data) {
  auto result = partitions().begin();
  for (const auto& topic : request.topic_data)
    for (const auto& partition : topic.partition_data) (result++)->index = partition.index;
}

protocol::Arena& ProduceResults::error_details() {
  if (error_details_ == nullptr) error_details_ = std::make_unique<protocol::Arena>();
  return *error_details_;
}

std::size_t ProduceResults::memory_bytes() const {
  if (error_details_ == nullptr) return results_.memory_bytes();
  return results_.memory_bytes() + std::max(protocol::kArenaFirstChunkBytes, error_details_->used_bytes());
}

void ProduceResults::send(const Node& node) {
  constexpr std::int16_t kProduceHintsFrom = 10;
  LeaderHints<protocol::ProduceResponse> hints(node, listener_);
  std::span<PartitionProduceResult> remaining = partitions();
  for (const auto& topic : results_.topics()) {
    for (PartitionProduceResult& result : remaining.first(topic.partition_responses.size())) {
      if (result.error_code != ErrorCode::kNone) result.base_offset = result.log_append_time_ms = -1;
      if (result.error_code == ErrorCode::kNotLeaderOrFollower && head_.version >= kProduceHintsFrom)
        result.current_leader = hints.add(topic.topic_id, topic.name, result.index);
    }
    remaining = remaining.subspan(topic.partition_responses.size());
  }
  protocol::ProduceResponse response;
  response.responses = results_.topics();
  response.node_endpoints = hints.endpoints();
  promise_.complete(make_reply(head_, response));
}

void ProduceResults::complete_without_response() {
  for (const PartitionProduceResult& result : partitions()) {
    if (result.error_code == ErrorCode::kNone) continue;
    return promise_.complete(
        Refusal{"a Produce with acks=0 failed: " + std::string(protocol::name(result.error_code))});
  }
  promise_.complete(NoReply{});
}

void ProduceResults::reject_as_too_large() { promise_.complete(Refusal{std::string(kRequestTooLarge) + ": Produce"}); }

}  // namespace braid::broker

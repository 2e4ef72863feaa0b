#pragma once

#include <algorithm>
#include <boost/asio/awaitable.hpp>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "broker/api/later.h"
#include "broker/metadata/features.h"
#include "broker/runtime/together.h"
#include "broker/share/state/share_coordinator.h"

/// The handling that APIs 83 to 87 share. Brokers send them to share coordinators, so they need ClusterAction. Each
/// partition has its own result, in the order of the request, once that is committed.
namespace braid::broker {

template <class Data>
ShareState state_of_request(const Data& data) {
  ShareState state;
  if constexpr (requires { data.state_epoch; }) state.state_epoch = data.state_epoch;
  if constexpr (requires { data.leader_epoch; }) state.leader_epoch = data.leader_epoch;
  if constexpr (requires { data.start_offset; }) state.start_offset = data.start_offset;
  if constexpr (requires { data.state_batches; }) {
    state.complete_count = data.delivery_complete_count;
    state.batches = from_wire_batches(data.state_batches);
  }
  return state;
}

template <class PartitionResult>
PartitionResult result_of_call(const StateCall& call, protocol::Arena& arena) {
  PartitionResult result;
  result.partition = call.key.partition;
  result.error_code = call.error;
  if (call.error != protocol::ErrorCode::kNone) {
    result.error_message = protocol::name(call.error);
    return result;
  }
  if constexpr (requires { result.start_offset; }) {
    result.state_epoch = call.state.state_epoch;
    result.start_offset = call.state.start_offset;
  }
  if constexpr (requires { result.leader_epoch; }) {
    result.leader_epoch = call.state.leader_epoch;
    result.delivery_complete_count = call.state.complete_count;
  }
  if constexpr (requires { result.state_batches; }) {
    using Batch = typename decltype(result.state_batches)::value_type;
    const std::span<Batch> batches = arena.array<Batch>(call.state.batches.size());
    if (!batches.empty()) std::ranges::copy(to_wire_batches<Batch>(call.state.batches), batches.begin());
    result.state_batches = batches;
  }
  return result;
}

template <StateOperation Operation, class Message, class Response>
boost::asio::awaitable<void> serve_state_request(Node& node, std::unique_ptr<KeptRequest<Message>> request) {
  using protocol::ErrorCode;
  using PartitionResult = typename Response::PartitionResult;
  const Message& message = request->message;
  Response response;
  ErrorCode error = ErrorCode::kNone;
  if (finalized_level(*node.metadata.image(), KafkaFeature::kShare) == 0) error = ErrorCode::kCoordinatorNotAvailable;
  if (!request->client.permissions.authorize(AclOperation::kClusterAction, kClusterResource))
    error = ErrorCode::kClusterAuthorizationFailed;
  if (error == ErrorCode::kNone && message.group_id.empty()) co_return request->reply(response);

  std::vector<StateCall> calls;
  for (const auto& topic : message.topics) {
    for (const auto& data : topic.partitions) {
      if (request->arena.copy(message.group_id).size() < message.group_id.size())  // each call has a copy
        co_return request->refuse_as_too_large();
      calls.push_back(
          {Operation, {std::string(message.group_id), topic.topic_id, data.partition}, state_of_request(data), error});
    }
  }
  const protocol::Instant deadline = node.share_coordinator.deadline();
  const auto serve = [&](std::size_t i) { return node.share_coordinator.serve(calls[i], deadline); };
  if (error == ErrorCode::kNone) co_await together(node.lane.loop(), calls.size(), serve);

  std::vector<PartitionResult> results;
  results.reserve(calls.size());
  for (const StateCall& call : calls) results.push_back(result_of_call<PartitionResult>(call, request->arena));
  std::vector<typename decltype(Response::results)::value_type> topics;
  std::span<const PartitionResult> rest = results;
  for (const auto& topic : message.topics) {
    topics.push_back({topic.topic_id, rest.first(topic.partitions.size())});
    rest = rest.subspan(topic.partitions.size());
  }
  response.results = topics;
  request->reply(response);
}

}  // namespace braid::broker

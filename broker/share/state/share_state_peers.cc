#include "broker/share/state/share_state_peers.h"

#include <algorithm>
#include <deque>
#include <map>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "broker/config/endpoint.h"
#include "broker/logging/log.h"
#include "broker/peer/peers.h"
#include "broker/runtime/together.h"
#include "protocol/messages/83_initialize_share_group_state.h"
#include "protocol/messages/84_read_share_group_state.h"
#include "protocol/messages/85_write_share_group_state.h"
#include "protocol/messages/86_delete_share_group_state.h"
#include "protocol/messages/87_read_share_group_state_summary.h"

namespace braid::broker {
namespace {

/// A request with one topic entry per call, and the arrays that it points at.
template <class Request>
class StateRequest {
 public:
  explicit StateRequest(std::span<StateCall* const> calls) {
    for (const StateCall* const call : calls) {
      Data& data = partitions_.emplace_back();
      data.partition = call->key.partition;
      if constexpr (requires { data.state_epoch; }) data.state_epoch = call->state.state_epoch;
      if constexpr (requires { data.leader_epoch; }) data.leader_epoch = call->state.leader_epoch;
      if constexpr (requires { data.start_offset; }) data.start_offset = call->state.start_offset;
      if constexpr (requires { data.state_batches; }) {
        data.delivery_complete_count = call->state.complete_count;
        data.state_batches = batches_.emplace_back(to_wire_batches<Batch>(call->state.batches));
      }
      topics_.push_back({call->key.topic, {&data, 1}});
    }
    message_ = {calls.front()->key.group, topics_};
  }

  const Request& message() const { return message_; }

 private:
  using Data = typename Request::PartitionData;
  using Batch = protocol::WriteShareGroupStateRequest::StateBatch;

  std::deque<std::vector<Batch>> batches_;
  std::deque<Data> partitions_;
  std::vector<typename decltype(Request::topics)::value_type> topics_;
  Request message_;
};

template <class PartitionResult>
void copy_result(const PartitionResult& result, StateCall& call) {
  call.error = result.error_code;
  if (call.error != protocol::ErrorCode::kNone) return;
  if constexpr (requires { result.start_offset; }) {
    call.state.state_epoch = result.state_epoch;
    call.state.start_offset = result.start_offset;
  }
  if constexpr (requires { result.leader_epoch; }) {
    call.state.leader_epoch = result.leader_epoch;
    call.state.complete_count = result.delivery_complete_count;
  }
  if constexpr (requires { result.state_batches; }) {
    call.state.batches = from_wire_batches(result.state_batches);
    if (!are_well_formed(call.state.batches)) call.error = protocol::ErrorCode::kCorruptMessage;
  }
}

}  // namespace

ShareStatePeers::ShareStatePeers(LaneServices& lane, Peers& peers, std::chrono::milliseconds timeout)
    : lane_(lane),
      peers_(peers),
      timeout_(timeout),
      batcher_(lane.loop(), [this](const HostPort& address, Calls calls) { return send(address, calls); }) {}

template <class Request, class Response>
boost::asio::awaitable<void> ShareStatePeers::exchange(HostPort address, Calls calls) {
  for (StateCall* const each : calls) each->error = protocol::ErrorCode::kNetworkException;
  const StateRequest<Request> request(calls);
  auto pending = peers_.call<Response>(address, static_cast<protocol::ApiKey>(Request::kApiKey), Request::kVersionMax,
                                       request.message(), timeout_);
  const auto response = co_await std::move(pending);
  if (response.has_error()) {
    if (const auto suppressed = error_rate_.admit(lane_.clock().now()))
      log(LogLevel::kWarning, "share", "a request to a share coordinator failed: " + response.error().message(),
          {{"broker", host_and_port(address.host, address.port)}, {"suppressed", std::to_string(*suppressed)}});
    co_return;
  }
  // Braid responds in the order of the request.
  const auto results = (*response)->message.results;
  for (std::size_t i = 0; i < std::min(calls.size(), results.size()); ++i)
    if (results[i].partitions.size() == 1) copy_result(results[i].partitions.front(), *calls[i]);
}

boost::asio::awaitable<void> ShareStatePeers::send_alike(const HostPort& address, Calls calls) {
  using namespace protocol;
  switch (calls.front()->operation) {
    case StateOperation::kInitialize:
      return exchange<InitializeShareGroupStateRequest, InitializeShareGroupStateResponse>(address, calls);
    case StateOperation::kRead:
      return exchange<ReadShareGroupStateRequest, ReadShareGroupStateResponse>(address, calls);
    case StateOperation::kWrite:
      return exchange<WriteShareGroupStateRequest, WriteShareGroupStateResponse>(address, calls);
    case StateOperation::kDelete:
      return exchange<DeleteShareGroupStateRequest, DeleteShareGroupStateResponse>(address, calls);
    case StateOperation::kSummarize:
      break;
  }
  return exchange<ReadShareGroupStateSummaryRequest, ReadShareGroupStateSummaryResponse>(address, calls);
}

boost::asio::awaitable<void> ShareStatePeers::send(HostPort address, Calls calls) {
  std::map<std::pair<StateOperation, std::string_view>, std::size_t> places;
  std::vector<std::vector<StateCall*>> requests;
  for (StateCall* const each : calls) {
    const auto [place, is_new] = places.try_emplace({each->operation, each->key.group}, requests.size());
    if (is_new) requests.emplace_back();
    requests[place->second].push_back(each);
  }
  const auto send_one = [&](std::size_t i) { return send_alike(address, requests[i]); };
  co_await together(lane_.loop(), requests.size(), send_one);
}

}  // namespace braid::broker

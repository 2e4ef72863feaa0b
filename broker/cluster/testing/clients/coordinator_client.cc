#include "broker/cluster/testing/clients/coordinator_client.h"

#include <fmt/format.h>

#include <algorithm>

#include "broker/directories/testing/machine/journal.h"
#include "protocol/messages/09_offset_fetch.h"
#include "protocol/messages/10_find_coordinator.h"

namespace braid::broker {

std::optional<HostId> CoordinatorClient::find() {
  if (coordinator_) return coordinator_;
  const protocol::FindCoordinatorRequest request{key_, static_cast<std::int8_t>(type_)};
  const auto response = client_.call<protocol::FindCoordinatorResponse>(client_.least_loaded_broker(), request, 3);
  if (response != nullptr && response->message.error_code == protocol::ErrorCode::kNone)
    coordinator_ = response->message.node_id.value;
  return coordinator_;
}

bool CoordinatorClient::must_retry(std::int16_t api_key, protocol::ErrorCode error) {
  using enum protocol::ErrorCode;
  if (error != kNone && coordinator_)
    trace_event(fmt::format("{}: {} to broker {} failed with {}", key_, protocol::find_api(api_key)->name,
                            *coordinator_, protocol::name(error)));
  if (error == kNetworkException || error == kNotCoordinator || error == kCoordinatorNotAvailable ||
      error == kRequestTimedOut)
    coordinator_.reset();
  return protocol::is_retriable(error);
}

std::int64_t CoordinatorClient::fetch_offset(const NamedPartition& partition) {
  using protocol::OffsetFetchResponse;
  const protocol::OffsetFetchRequest::Topic topic{partition.topic, {&partition.index, 1}};
  const protocol::OffsetFetchRequest request{.group_id = key_, .topics = std::span(&topic, 1), .require_stable = true};
  const auto error_of = [](const OffsetFetchResponse& response) {
    return response.error_code != protocol::ErrorCode::kNone ? response.error_code
                                                             : response.topics[0].partitions[0].error_code;
  };
  const auto response = call<OffsetFetchResponse>(request, 7, error_of);
  if (const protocol::ErrorCode error = error_of(response->message); error != protocol::ErrorCode::kNone) {
    report_violation("offsets can be fetched", protocol::name(error));
    return 0;
  }
  return std::max<std::int64_t>(0, response->message.topics[0].partitions[0].committed_offset);
}

}  // namespace braid::broker

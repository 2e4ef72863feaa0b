#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "broker/client/cluster.h"
#include "protocol/base/limits.h"

namespace braid::client {

// How a call about many groups reaches their coordinators. Each function makes one attempt.

/// Sends requests for `groups_per_request` groups each, all of them before it waits for a response. `make` prepares the
/// request for some of the groups, and `take` receives those groups and the response.
template <class Response, class Make, class Take>
Outcome<> call_pipelined(Connection& broker, Names groups, std::int16_t version, std::size_t groups_per_request,
                         const Make& make, const Take& take, const Deadline& deadline) {
  const std::size_t size = groups_per_request;
  const auto part = [&](std::size_t i) { return groups.subspan(i * size, std::min(size, groups.size() - i * size)); };
  std::vector<PreparedRequest> requests;
  for (std::size_t i = 0; i * size < groups.size(); ++i) requests.push_back(make(part(i)));
  const auto decode_one = [&](std::size_t i, ByteView frame) -> Outcome<> {
    protocol::Arena arena(std::max(protocol::kArenaBytesMax, kDecodedBytesPerResponseByte * frame.size()));
    TRY(const Response response, decode_response<Response>(frame, version, arena));
    take(part(i), response);
    return {};
  };
  return broker.exchange_all(std::move(requests), decode_one, deadline.within(kRequestSecondsMax));
}

struct CoordinatorBatch {
  Outcome<Address> coordinator;
  std::vector<std::string> groups;
};
/// Finds all coordinators in two round trips. A group whose coordinator is not found has a batch with the failure.
std::vector<CoordinatorBatch> batch_by_coordinator(Cluster& cluster, Names groups, const Deadline& deadline);

/// Calls `call(coordinator, its_groups)` for each coordinator, which adds the results of those groups. If it fails,
/// that is the result of those that it has not added.
template <class T, class Call>
void call_coordinators(Cluster& cluster, Names groups, ResultsByName<T>& results, const Deadline& deadline,
                       const Call& call) {
  for (const CoordinatorBatch& batch : batch_by_coordinator(cluster, groups, deadline)) {
    const auto connect_and_call = [&] -> Outcome<> {
      if (batch.coordinator.has_error()) return batch.coordinator.error();
      TRY(Connection* const coordinator, cluster.connection_to(*batch.coordinator, deadline));
      TRY_DO(call(*coordinator, Names(batch.groups)));
      return Failure{"a response lacks the group", true};
    };
    complete_results(batch.groups, connect_and_call(), results);
  }
}

}  // namespace braid::client

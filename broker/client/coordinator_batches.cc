#include "broker/client/coordinator_batches.h"

#include <fmt/core.h>

#include <map>
#include <string_view>

#include "protocol/messages/10_find_coordinator.h"

namespace braid::client {
namespace {

Outcome<> find_coordinators(Cluster& cluster, Names groups, ResultsByName<Address>& results, const Deadline& deadline) {
  constexpr std::int16_t kFindManyVersion = 4;
  TRY(Connection* const broker, cluster.any_broker(deadline));
  TRY(std::int16_t version, broker->version_of(protocol::ApiKey::kFindCoordinator));
  const bool takes_many = broker->serves(protocol::ApiKey::kFindCoordinator, kFindManyVersion);
  if (takes_many) version = kFindManyVersion;
  const auto make = [&](Names some) {
    const std::vector<std::string_view> keys = views_of(some);
    protocol::FindCoordinatorRequest request;
    if (takes_many) request.coordinator_keys = keys;
    if (!takes_many) request.key = keys.front();
    return prepare(request, version, broker->client_id());
  };
  const auto to_address = [&cluster](std::string_view group, const auto& found) -> Outcome<Address> {
    TRY_DO(require_no_error(fmt::format("find the coordinator of {}", group), found.error_code, found.error_message));
    return cluster.address_like_current(found.host, found.port);
  };
  const auto take = [&](Names some, const protocol::FindCoordinatorResponse& response) {
    if (!takes_many) results.emplace(some.front(), to_address(some.front(), response));
    for (const auto& found : response.coordinators) results.emplace(found.key, to_address(found.key, found));
  };
  TRY_DO(call_pipelined<protocol::FindCoordinatorResponse>(*broker, groups, version, takes_many ? kGroupsPerRequest : 1,
                                                           make, take, deadline));
  return Failure{"a response lacks the group", true};
}

}  // namespace

std::vector<CoordinatorBatch> batch_by_coordinator(Cluster& cluster, Names groups, const Deadline& deadline) {
  std::vector<CoordinatorBatch> batches;
  if (groups.empty()) return batches;
  ResultsByName<Address> found;
  complete_results(groups, find_coordinators(cluster, groups, found, deadline), found);
  std::map<std::string, std::size_t> places;  // by address
  for (const std::string& group : groups) {
    const Outcome<Address>& coordinator = found.at(group);
    const std::size_t place = coordinator.has_value()
                                  ? places.try_emplace(coordinator->text(), batches.size()).first->second
                                  : batches.size();
    if (place == batches.size()) batches.push_back({coordinator, {}});
    batches[place].groups.push_back(group);
  }
  return batches;
}

}  // namespace braid::client

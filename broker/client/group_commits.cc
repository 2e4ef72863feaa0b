#include "broker/client/group_commits.h"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <string_view>
#include <utility>

#include "protocol/messages/09_offset_fetch.h"
#include "protocol/messages/10_find_coordinator.h"
#include "protocol/messages/90_describe_share_group_offsets.h"

namespace braid::client {
namespace {
namespace group_commits {

using protocol::ApiKey;
using protocol::ErrorCode;
using Ids = std::span<const std::string_view>;
using HostAndPort = std::pair<std::string, std::int32_t>;
/// By group id. A group that no response has covered is absent.
template <class T>
using Results = std::map<std::string, Outcome<T>, std::less<>>;

constexpr std::int16_t kFindManyVersion = 4;
constexpr std::int16_t kRequireStableVersion = 7;
constexpr std::int16_t kFetchManyVersion = 8;

/// Sends all requests before it waits for a response. `make` prepares the request for some of the ids, and `take`
/// receives the response to it.
template <class Response, class Make, class Take>
Outcome<> call_for_all(Connection& broker, Ids ids, std::int16_t version, bool takes_many, const Make& make,
                       const Take& take, const Deadline& deadline) {
  const std::size_t size = takes_many ? kGroupsPerRequest : 1;
  const auto part = [&](std::size_t i) { return ids.subspan(i * size, std::min(size, ids.size() - i * size)); };
  std::vector<PreparedRequest> requests;
  for (std::size_t i = 0; i * size < ids.size(); ++i) requests.push_back(make(part(i)));
  protocol::Arena arena;
  const auto decode_one = [&](std::size_t i, ByteView frame) -> Outcome<> {
    arena.reset();
    TRY(const Response response, decode_response<Response>(frame, version, arena));
    take(part(i), response);
    return {};
  };
  return broker.exchange_all(std::move(requests), decode_one, deadline.within(kRequestSecondsMax));
}

template <class T>
void fail_the_rest(Ids ids, const Outcome<>& outcome, Results<T>& results) {
  const Failure failure = outcome.has_error() ? outcome.error() : Failure{"a response lacks the group", true};
  for (const std::string_view id : ids) results.try_emplace(std::string(id), failure);
}

template <class Found>
Outcome<HostAndPort> to_coordinator(const Found& found) {
  TRY_DO(require_no_error("find the group's coordinator", found.error_code));
  return HostAndPort(found.host, found.port);
}

Outcome<> find_coordinators(Connection& broker, Ids ids, Results<HostAndPort>& results, const Deadline& deadline) {
  TRY(std::int16_t version, broker.version_of(ApiKey::kFindCoordinator));
  const bool takes_many = broker.serves(ApiKey::kFindCoordinator, kFindManyVersion);
  if (takes_many) version = kFindManyVersion;
  const auto make = [&](Ids some) {
    protocol::FindCoordinatorRequest request;
    if (takes_many) request.coordinator_keys = some;
    if (!takes_many) request.key = some.front();
    return prepare(request, version, broker.client_id());
  };
  const auto take = [&](Ids some, const protocol::FindCoordinatorResponse& response) {
    if (!takes_many) results.emplace(some.front(), to_coordinator(response));
    for (const auto& found : response.coordinators) results.emplace(found.key, to_coordinator(found));
  };
  return call_for_all<protocol::FindCoordinatorResponse>(broker, ids, version, takes_many, make, take, deadline);
}

template <class Group>
GroupCommits to_commits(const Group& group) {
  std::vector<GroupCommit> commits;
  if (group.error_code == ErrorCode::kGroupIdNotFound) return commits;
  TRY_DO(require_no_error("fetch the group's offsets", group.error_code));
  for (const auto& topic : group.topics)
    for (const auto& partition : topic.partitions)
      if (partition.committed_offset >= 0 || partition.error_code != ErrorCode::kNone)
        commits.push_back({std::string(topic.name), partition.partition_index, partition.committed_offset,
                           std::string(partition.metadata.value_or("")), partition.error_code});
  return commits;
}

Outcome<> fetch_commits(Connection& coordinator, Ids ids, bool require_stable,
                        Results<std::vector<GroupCommit>>& results, const Deadline& deadline) {
  using Request = protocol::OffsetFetchRequest;
  TRY(std::int16_t version, coordinator.version_of(ApiKey::kOffsetFetch));
  const bool takes_many = coordinator.serves(ApiKey::kOffsetFetch, kFetchManyVersion);
  if (takes_many) version = kFetchManyVersion;
  const auto make = [&](Ids some) {
    Request request{.require_stable = require_stable && version >= kRequireStableVersion};
    std::vector<Request::Group> groups;
    if (takes_many) {
      for (const std::string_view id : some) groups.push_back({.group_id = id, .topics = std::nullopt});
      request.groups = groups;
    } else {
      request.group_id = some.front();
      request.topics = std::nullopt;
    }
    return prepare(request, version, coordinator.client_id());
  };
  const auto take = [&](Ids some, const protocol::OffsetFetchResponse& response) {
    if (!takes_many) results.emplace(some.front(), to_commits(response));
    for (const auto& group : response.groups) results.emplace(group.group_id, to_commits(group));
  };
  return call_for_all<protocol::OffsetFetchResponse>(coordinator, ids, version, takes_many, make, take, deadline);
}

GroupCommits to_starts(const protocol::DescribeShareGroupOffsetsResponse::Group& group) {
  std::vector<GroupCommit> starts;
  if (group.error_code == ErrorCode::kGroupIdNotFound) return starts;
  TRY_DO(require_no_error("fetch the group's start offsets", group.error_code));
  for (const auto& topic : group.topics)
    for (const auto& partition : topic.partitions)
      starts.push_back(
          {std::string(topic.topic_name), partition.partition_index, partition.start_offset, {}, partition.error_code});
  return starts;
}

Outcome<> fetch_starts(Connection& coordinator, Ids ids, Results<std::vector<GroupCommit>>& results,
                       const Deadline& deadline) {
  using Request = protocol::DescribeShareGroupOffsetsRequest;
  using Response = protocol::DescribeShareGroupOffsetsResponse;
  const Outcome<std::int16_t> version = coordinator.version_of(ApiKey::kDescribeShareGroupOffsets);
  if (version.has_error()) return Failure{version.error().message, false, ErrorCode::kUnsupportedVersion};
  const auto make = [&](Ids some) {
    std::vector<Request::Group> groups;
    for (const std::string_view id : some) groups.push_back({id, std::nullopt});
    return prepare(Request{groups}, *version, coordinator.client_id());
  };
  const auto take = [&](Ids /*some*/, const Response& response) {
    for (const auto& group : response.groups) results.emplace(group.group_id, to_starts(group));
  };
  return call_for_all<Response>(coordinator, ids, *version, true, make, take, deadline);
}

}  // namespace group_commits
}  // namespace

std::vector<GroupCommits> fetch_group_commits(Cluster& cluster, std::span<const GroupToFetch> groups,
                                              bool require_stable, const Deadline& deadline) {
  namespace own = group_commits;
  if (groups.empty()) return {};
  const Outcome<Connection*> live = cluster.any_broker(deadline);
  if (live.has_error()) return std::vector<GroupCommits>(groups.size(), live.error());
  std::vector<std::string_view> ids;
  for (const GroupToFetch& group : groups) ids.push_back(group.id);
  own::Results<own::HostAndPort> coordinators;
  own::fail_the_rest(ids, own::find_coordinators(**live, ids, coordinators, deadline), coordinators);

  own::Results<std::vector<GroupCommit>> results;
  std::map<std::pair<own::HostAndPort, bool>, std::vector<std::string_view>> batches;
  for (const GroupToFetch& group : groups) {
    const Outcome<own::HostAndPort>& found = coordinators.at(group.id);
    if (found.has_error()) results.emplace(group.id, found.error());
    if (found.has_value()) batches[{*found, group.is_share}].push_back(group.id);
  }
  for (const auto& batch : batches) {
    const auto fetch = [&]() -> Outcome<> {
      Address address = (*live)->address();
      address.host = batch.first.first.first;
      address.port = static_cast<std::uint16_t>(batch.first.first.second);
      TRY(Connection* const coordinator, cluster.connection_to(address, deadline));
      if (batch.first.second) return own::fetch_starts(*coordinator, batch.second, results, deadline);
      return own::fetch_commits(*coordinator, batch.second, require_stable, results, deadline);
    };
    own::fail_the_rest(batch.second, fetch(), results);
  }
  std::vector<GroupCommits> ordered;
  ordered.reserve(groups.size());
  for (const GroupToFetch& group : groups) ordered.push_back(results.at(group.id));
  return ordered;
}

}  // namespace braid::client

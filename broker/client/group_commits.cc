#include "broker/client/group_commits.h"

#include <fmt/core.h>

#include <optional>
#include <set>
#include <string_view>
#include <utility>

#include "broker/client/coordinator_batches.h"
#include "protocol/messages/09_offset_fetch.h"
#include "protocol/messages/90_describe_share_group_offsets.h"

namespace braid::client {
namespace {
namespace group_commits {

using protocol::ApiKey;
using protocol::ErrorCode;
using Results = ResultsByName<std::vector<GroupCommit>>;

constexpr std::int16_t kRequireStableVersion = 7;
constexpr std::int16_t kFetchManyVersion = 8;

std::string action_of(std::string_view group) { return fmt::format("fetch the offsets of group {}", group); }

template <class Group>
GroupCommits to_commits(std::string_view id, const Group& group) {
  std::vector<GroupCommit> commits;
  if (group.error_code == ErrorCode::kGroupIdNotFound) return commits;
  TRY_DO(require_no_error(action_of(id), group.error_code));
  for (const auto& topic : group.topics)
    for (const auto& partition : topic.partitions)
      if (partition.committed_offset >= 0 || partition.error_code != ErrorCode::kNone)
        commits.push_back({std::string(topic.name), partition.partition_index, partition.committed_offset,
                           std::string(partition.metadata.value_or("")), partition.error_code});
  return commits;
}

Outcome<> fetch_commits(Connection& coordinator, Names ids, bool require_stable, Results& results,
                        const Deadline& deadline) {
  using Request = protocol::OffsetFetchRequest;
  TRY(std::int16_t version, coordinator.version_of(ApiKey::kOffsetFetch));
  const bool takes_many = coordinator.serves(ApiKey::kOffsetFetch, kFetchManyVersion);
  if (takes_many) version = kFetchManyVersion;
  const auto make = [&](Names some) {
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
  const auto take = [&](Names some, const protocol::OffsetFetchResponse& response) {
    if (!takes_many) results.emplace(some.front(), to_commits(some.front(), response));
    for (const auto& group : response.groups) results.emplace(group.group_id, to_commits(group.group_id, group));
  };
  return call_pipelined<protocol::OffsetFetchResponse>(coordinator, ids, version, takes_many ? kGroupsPerRequest : 1,
                                                       make, take, deadline);
}

GroupCommits to_starts(const protocol::DescribeShareGroupOffsetsResponse::Group& group) {
  std::vector<GroupCommit> starts;
  if (group.error_code == ErrorCode::kGroupIdNotFound) return starts;
  TRY_DO(require_no_error(action_of(group.group_id), group.error_code));
  for (const auto& topic : group.topics)
    for (const auto& partition : topic.partitions)
      starts.push_back({std::string(topic.topic_name),
                        partition.partition_index,
                        partition.start_offset,
                        {},
                        partition.error_code,
                        partition.lag});
  return starts;
}

Outcome<> fetch_starts(Connection& coordinator, Names ids, Results& results, const Deadline& deadline) {
  using Request = protocol::DescribeShareGroupOffsetsRequest;
  using Response = protocol::DescribeShareGroupOffsetsResponse;
  const Outcome<std::int16_t> version = coordinator.version_of(ApiKey::kDescribeShareGroupOffsets);
  if (version.has_error()) return Failure{version.error().message, false, ErrorCode::kUnsupportedVersion};
  const auto make = [&](Names some) {
    std::vector<Request::Group> groups;
    for (const std::string_view id : some) groups.push_back({id, std::nullopt});
    return prepare(Request{groups}, *version, coordinator.client_id());
  };
  const auto take = [&](Names /*some*/, const Response& response) {
    for (const auto& group : response.groups) results.emplace(group.group_id, to_starts(group));
  };
  return call_pipelined<Response>(coordinator, ids, *version, kGroupsPerRequest, make, take, deadline);
}

Results fetch_once(Cluster& cluster, Names ids, std::span<const GroupToFetch> groups, bool require_stable,
                   const Deadline& deadline) {
  std::set<std::string_view> share_groups;
  for (const GroupToFetch& group : groups)
    if (group.is_share) share_groups.insert(group.id);
  Results results;
  call_coordinators(cluster, ids, results, deadline, [&](Connection& coordinator, Names some) -> Outcome<> {
    std::vector<std::string> committing;
    std::vector<std::string> sharing;
    for (const std::string& id : some) (share_groups.contains(id) ? sharing : committing).push_back(id);
    if (!committing.empty()) TRY_DO(fetch_commits(coordinator, committing, require_stable, results, deadline));
    return sharing.empty() ? Outcome<>() : fetch_starts(coordinator, sharing, results, deadline);
  });
  return results;
}

std::vector<std::string> ids_of(std::span<const GroupToFetch> groups) {
  std::vector<std::string> ids;
  for (const GroupToFetch& group : groups) ids.push_back(group.id);
  return ids;
}

Outcome<> require_no_partition_error(std::string_view id, std::span<const GroupCommit> commits) {
  for (const GroupCommit& each : commits)
    if (each.error != ErrorCode::kNone) return require_no_error(action_of(id), each.error);
  return {};
}

}  // namespace group_commits
}  // namespace

std::vector<GroupCommits> fetch_group_commits(Cluster& cluster, std::span<const GroupToFetch> groups,
                                              bool require_stable, const Deadline& deadline) {
  const auto results =
      group_commits::fetch_once(cluster, group_commits::ids_of(groups), groups, require_stable, deadline);
  std::vector<GroupCommits> ordered;
  ordered.reserve(groups.size());
  for (const GroupToFetch& group : groups) ordered.push_back(results.at(group.id));
  return ordered;
}

ResultsByName<std::vector<GroupCommit>> load_group_commits(Cluster& cluster, std::span<const GroupToFetch> groups,
                                                           const Deadline& deadline) {
  namespace own = group_commits;
  const auto attempt = [&](Names left, own::Results& results) -> Outcome<> {
    results = own::fetch_once(cluster, left, groups, /*require_stable=*/false, deadline);
    for (auto& [id, commits] : results) {
      if (commits.has_error()) continue;
      if (const Outcome<> checked = own::require_no_partition_error(id, *commits); checked.has_error())
        commits = checked.error();
    }
    return {};
  };
  return cluster.retry_each<std::vector<GroupCommit>>(own::ids_of(groups), deadline, attempt);
}

}  // namespace braid::client

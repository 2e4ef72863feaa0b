#include "broker/client/groups.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "broker/client/coordinator_batches.h"
#include "protocol/messages/08_offset_commit.h"
#include "protocol/messages/09_offset_fetch.h"
#include "protocol/messages/16_list_groups.h"
#include "protocol/messages/42_delete_groups.h"

namespace braid::client {

using protocol::ErrorCode;

namespace {

template <class Response, class Request>
Outcome<Response> call_coordinator(Cluster& cluster, const std::string& group, const Request& request,
                                   const Deadline& deadline) {
  TRY(Connection* const coordinator, cluster.coordinator(KeyType::kGroup, group, deadline));
  return coordinator->call<Response>(request, deadline.within(kRequestSecondsMax));
}

}  // namespace

Outcome<std::vector<GroupSummary>> list_groups_of(Cluster& cluster, std::int32_t broker, const Deadline& deadline) {
  TRY(Connection* const connection, cluster.broker(broker, deadline));
  TRY(const auto response, connection->call<protocol::ListGroupsResponse>(protocol::ListGroupsRequest{},
                                                                          deadline.within(kRequestSecondsMax)));
  TRY_DO(require_no_error(fmt::format("list the groups of broker {}", broker), response.error_code));
  std::vector<GroupSummary> groups;
  groups.reserve(response.groups.size());
  for (const auto& group : response.groups)
    groups.push_back({std::string(group.group_id), std::string(group.group_type.empty() ? "classic" : group.group_type),
                      std::string(group.protocol_type), std::string(group.group_state)});
  return groups;
}

Outcome<std::vector<GroupSummary>> list_groups(Cluster& cluster, const Deadline& deadline) {
  return cluster.retry(deadline, [&] -> Outcome<std::vector<GroupSummary>> {
    TRY_DO(cluster.any_broker(deadline));
    std::vector<GroupSummary> groups;
    for (const std::int32_t id : cluster.live_brokers()) {
      TRY(const std::vector<GroupSummary> some, list_groups_of(cluster, id, deadline));
      groups.insert(groups.end(), some.begin(), some.end());
    }
    std::ranges::sort(groups, {}, &GroupSummary::id);
    // Two brokers list a group whose coordinator is moving.
    groups.erase(std::ranges::unique(groups, {}, &GroupSummary::id).begin(), groups.end());
    return groups;
  });
}

Outcome<> require_inactive(Cluster& cluster, const std::string& group, const Deadline& deadline) {
  TRY(const auto found, describe_group(cluster, group, deadline));
  if (!found || found->members.empty()) return {};
  return Failure{fmt::format("group {} has {} active member(s); stop them first", group, found->members.size())};
}

Outcome<GroupOffsets> committed_offsets(Cluster& cluster, const std::string& group, const Deadline& deadline) {
  const protocol::OffsetFetchRequest request{.group_id = group, .topics = std::nullopt};
  const std::string action = "fetch the offsets of group " + group;
  return cluster.retry(deadline, [&] -> Outcome<GroupOffsets> {
    TRY(const auto response, call_coordinator<protocol::OffsetFetchResponse>(cluster, group, request, deadline));
    TRY_DO(require_no_error(action, response.error_code));
    GroupOffsets offsets;
    for (const auto& topic : response.topics) {
      for (const auto& partition : topic.partitions) {
        TRY_DO(require_no_error(action, partition.error_code));
        if (partition.committed_offset >= 0)
          offsets[std::string(topic.name)][partition.partition_index] = partition.committed_offset;
      }
    }
    return offsets;
  });
}

Outcome<> commit_offsets(Cluster& cluster, const std::string& group, const GroupOffsets& offsets,
                         const Deadline& deadline) {
  std::vector<GroupCommit> commits;
  for (const auto& [topic, of_topic] : offsets)
    for (const auto& [index, offset] : of_topic) commits.push_back({topic, index, offset});
  return commit_offsets(cluster, group, commits, deadline);
}

Outcome<> commit_offsets(Cluster& cluster, const std::string& group, std::span<const GroupCommit> commits,
                         const Deadline& deadline) {
  using Request = protocol::OffsetCommitRequest;
  std::map<std::string_view, std::vector<Request::Partition>> partitions;
  for (const GroupCommit& each : commits) {
    partitions[each.topic].push_back(
        {.partition_index = each.partition, .committed_offset = each.offset, .committed_metadata = each.metadata});
  }
  std::vector<Request::Topic> topics;
  topics.reserve(partitions.size());
  for (const auto& [topic, listed] : partitions) topics.push_back({.name = topic, .partitions = listed});
  const Request request{.group_id = group, .topics = topics};
  return cluster.retry(deadline, [&] -> Outcome<> {
    TRY(const auto response, call_coordinator<protocol::OffsetCommitResponse>(cluster, group, request, deadline));
    for (const auto& topic : response.topics) {
      for (const auto& partition : topic.partitions) {
        if (partition.error_code == ErrorCode::kNone) continue;
        return require_no_error(
            fmt::format("commit the offset of {}-{} for group {}", topic.name, partition.partition_index, group),
            partition.error_code, partition.error_code == ErrorCode::kUnknownMemberId ? "the group has members" : "");
      }
    }
    return {};
  });
}

ResultsByName<> delete_groups(Cluster& cluster, Names groups, const Deadline& deadline) {
  std::set<std::string, std::less<>> maybe_deleted;  // by a request whose response was lost
  const auto to_result = [&maybe_deleted](std::string_view group, ErrorCode code) -> Outcome<> {
    if (code == ErrorCode::kGroupIdNotFound && maybe_deleted.contains(group)) return {};
    if (code == ErrorCode::kGroupIdNotFound) return Failure{fmt::format("group {} does not exist", group), false, code};
    return require_no_error(fmt::format("delete group {}", group), code,
                            code == ErrorCode::kNonEmptyGroup ? "stop its members first" : "");
  };
  return cluster.retry_each<void>(groups, deadline, [&](Names left, ResultsByName<>& results) -> Outcome<> {
    call_coordinators(cluster, left, results, deadline, [&](Connection& coordinator, Names some) -> Outcome<> {
      const std::vector<std::string_view> names = views_of(some);
      const auto response = coordinator.call<protocol::DeleteGroupsResponse>(
          protocol::DeleteGroupsRequest{.groups_names = names}, deadline.within(kRequestSecondsMax));
      if (response.has_error()) {
        maybe_deleted.insert(some.begin(), some.end());
        return response.error();
      }
      for (const auto& each : response->results)
        results.emplace(each.group_id, to_result(each.group_id, each.error_code));
      return {};
    });
    return {};
  });
}

}  // namespace braid::client

#include "broker/client/groups.h"

#include <fmt/core.h>

#include <algorithm>
#include <map>
#include <utility>

#include "broker/client/share_groups.h"
#include "protocol/messages/08_offset_commit.h"
#include "protocol/messages/09_offset_fetch.h"
#include "protocol/messages/15_describe_groups.h"
#include "protocol/messages/16_list_groups.h"
#include "protocol/messages/42_delete_groups.h"
#include "protocol/messages/69_consumer_group_describe.h"
#include "protocol/messages/89_streams_group_describe.h"
#include "protocol/messages/data_consumer_protocol_assignment.h"

namespace braid::client {

using protocol::ErrorCode;

namespace {

using MaybeGroup = std::optional<GroupDescription>;

template <class Response, class Request>
Outcome<Response> call_coordinator(Cluster& cluster, const std::string& group, const Request& request,
                                   const Deadline& deadline) {
  TRY(Connection* const coordinator, cluster.coordinator(KeyType::kGroup, group, deadline));
  return coordinator->call<Response>(request, deadline.within(kRequestSecondsMax));
}

/// The bytes come from the group's leader, which is any client. If they are no assignment, the member has none.
void read_classic_assignment(ByteView bytes, GroupMember& member) {
  protocol::Reader in(bytes);
  protocol::Arena arena;
  protocol::ConsumerProtocolAssignmentData assignment;
  static_cast<void>(in.i16());  // the version; all of them begin with the fields of the first
  if (protocol::decode(in, 0, arena, assignment).has_error()) return;
  for (const auto& topic : assignment.assigned_partitions)
    member.assignment[std::string(topic.topic)].assign(topic.partitions.begin(), topic.partitions.end());
}

template <class Member>
GroupMember to_member(const Member& member, std::optional<std::string_view> instance_id) {
  return {std::string(member.member_id), std::optional<std::string>(instance_id), std::string(member.client_id),
          std::string(member.client_host)};
}

Outcome<MaybeGroup> describe_classic_group(Connection& coordinator, std::string_view group, const Deadline& deadline) {
  const protocol::DescribeGroupsRequest request{.groups = {&group, 1}};
  TRY(const auto response, coordinator.call<protocol::DescribeGroupsResponse>(request, deadline));
  if (response.groups.size() != 1) return Failure{"a DescribeGroups response lacks the group"};
  const auto& found = response.groups.front();
  if (found.error_code == ErrorCode::kGroupIdNotFound) return MaybeGroup();
  TRY_DO(require_no_error(fmt::format("describe group {}", group), found.error_code));
  if (found.group_state == "Dead") return MaybeGroup();
  GroupDescription description{
      {std::string(group), "classic", std::string(found.protocol_type), std::string(found.group_state)},
      std::string(found.protocol_data)};
  for (const auto& member : found.members) {
    description.members.push_back(to_member(member, member.group_instance_id));
    if (found.protocol_type == "consumer")
      read_classic_assignment(member.member_assignment, description.members.back());
  }
  return MaybeGroup(std::move(description));
}

/// None also if the group is a classic one.
Outcome<MaybeGroup> describe_consumer_group(Connection& coordinator, std::string_view group, const Deadline& deadline) {
  if (coordinator.version_of(protocol::ApiKey::kConsumerGroupDescribe).has_error()) return MaybeGroup();
  const protocol::ConsumerGroupDescribeRequest request{.group_ids = {&group, 1}};
  TRY(const auto response, coordinator.call<protocol::ConsumerGroupDescribeResponse>(request, deadline));
  if (response.groups.size() != 1) return Failure{"a ConsumerGroupDescribe response lacks the group"};
  const auto& found = response.groups.front();
  if (found.error_code == ErrorCode::kGroupIdNotFound || found.error_code == ErrorCode::kUnsupportedVersion)
    return MaybeGroup();
  TRY_DO(require_no_error(fmt::format("describe group {}", group), found.error_code, found.error_message));
  GroupDescription description{{std::string(group), "consumer", "consumer", std::string(found.group_state)},
                               std::string(found.assignor_name)};
  for (const auto& member : found.members) {
    auto& assignment = description.members.emplace_back(to_member(member, member.instance_id)).assignment;
    for (const auto& topic : member.assignment.topic_partitions)
      assignment[std::string(topic.topic_name)].assign(topic.partitions.begin(), topic.partitions.end());
  }
  return MaybeGroup(std::move(description));
}

/// A member's assignment is the input partitions of its active tasks. None also for a group of another type.
Outcome<MaybeGroup> describe_streams_group(Connection& coordinator, std::string_view group, const Deadline& deadline) {
  if (coordinator.version_of(protocol::ApiKey::kStreamsGroupDescribe).has_error()) return MaybeGroup();
  const protocol::StreamsGroupDescribeRequest request{.group_ids = {&group, 1}};
  TRY(const auto response, coordinator.call<protocol::StreamsGroupDescribeResponse>(request, deadline));
  if (response.groups.size() != 1) return Failure{"a StreamsGroupDescribe response lacks the group"};
  const auto& found = response.groups.front();
  if (found.error_code == ErrorCode::kGroupIdNotFound || found.error_code == ErrorCode::kUnsupportedVersion)
    return MaybeGroup();
  TRY_DO(require_no_error(fmt::format("describe group {}", group), found.error_code, found.error_message));
  std::map<std::string_view, std::vector<std::string>> inputs;  // by subtopology
  if (found.topology && found.topology->subtopologies) {
    for (const auto& part : *found.topology->subtopologies) {
      std::vector<std::string>& topics = inputs[part.subtopology_id];
      topics.assign(part.source_topics.begin(), part.source_topics.end());
      for (const auto& topic : part.repartition_source_topics) topics.emplace_back(topic.name);
    }
  }
  GroupDescription description{{std::string(group), "streams", "streams", std::string(found.group_state)},
                               std::string(found.assignor_name.value_or(""))};
  for (const auto& member : found.members) {
    auto& assignment = description.members.emplace_back(to_member(member, member.instance_id)).assignment;
    for (const auto& tasks : member.assignment.active_tasks)
      for (const std::string& topic : inputs[tasks.subtopology_id])
        assignment[topic].assign(tasks.partitions.begin(), tasks.partitions.end());
  }
  return MaybeGroup(std::move(description));
}

/// A subtopology has as many tasks as its widest input has partitions, so a task may lack a partition of another.
Outcome<> drop_missing_partitions(Cluster& cluster, GroupDescription& group, const Deadline& deadline) {
  std::map<std::string, std::int32_t> counts;
  for (GroupMember& member : group.members) {
    for (auto& [topic, partitions] : member.assignment) {
      if (!counts.contains(topic)) {
        const Outcome<TopicMetadata> metadata = cluster.topic(topic, IfMissing::kFail, deadline);
        if (metadata.has_error() && metadata.error().code != ErrorCode::kUnknownTopicOrPartition)
          return metadata.error();
        counts[topic] = metadata.has_value() ? metadata->partition_count() : 0;
      }
      std::erase_if(partitions, [count = counts[topic]](std::int32_t index) { return index >= count; });
    }
  }
  return {};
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
  return cluster.retry(deadline, [&]() -> Outcome<std::vector<GroupSummary>> {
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

Outcome<MaybeGroup> describe_group(Cluster& cluster, const std::string& group, const Deadline& deadline) {
  return cluster.retry(deadline, [&]() -> Outcome<MaybeGroup> {
    TRY(Connection* const coordinator, cluster.coordinator(KeyType::kGroup, group, deadline));
    const Deadline limit = deadline.within(kRequestSecondsMax);
    TRY(MaybeGroup found, describe_consumer_group(*coordinator, group, limit));
    if (found) return found;
    TRY(found, describe_streams_group(*coordinator, group, limit));
    if (!found) {
      TRY(found, describe_share_group(*coordinator, group, limit));
      if (found) return found;
      return describe_classic_group(*coordinator, group, limit);
    }
    TRY_DO(drop_missing_partitions(cluster, *found, deadline));
    return found;
  });
}

Outcome<> require_inactive(Cluster& cluster, const std::string& group, const Deadline& deadline) {
  TRY(const MaybeGroup found, describe_group(cluster, group, deadline));
  if (!found || found->members.empty()) return {};
  return Failure{fmt::format("group {} has {} active member(s); stop them first", group, found->members.size())};
}

Outcome<GroupOffsets> committed_offsets(Cluster& cluster, const std::string& group, const Deadline& deadline) {
  const protocol::OffsetFetchRequest request{.group_id = group, .topics = std::nullopt};
  const std::string action = "fetch the offsets of group " + group;
  return cluster.retry(deadline, [&]() -> Outcome<GroupOffsets> {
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
  return cluster.retry(deadline, [&]() -> Outcome<> {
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

Outcome<> delete_group(Cluster& cluster, const std::string& group, const Deadline& deadline) {
  const std::string_view name = group;
  const protocol::DeleteGroupsRequest request{.groups_names = {&name, 1}};
  bool response_lost = false;
  return cluster.retry(deadline, [&]() -> Outcome<> {
    TRY(Connection* const coordinator, cluster.coordinator(KeyType::kGroup, group, deadline));
    const auto response =
        coordinator->call<protocol::DeleteGroupsResponse>(request, deadline.within(kRequestSecondsMax));
    response_lost = response_lost || response.has_error();
    if (response.has_error()) return response.error();
    if (response->results.size() != 1) return Failure{"a DeleteGroups response lacks the group"};
    const ErrorCode code = response->results.front().error_code;
    if (code == ErrorCode::kGroupIdNotFound && response_lost) return {};  // the earlier attempt deleted it
    if (code == ErrorCode::kGroupIdNotFound) return Failure{"group " + group + " does not exist", false, code};
    return require_no_error("delete group " + group, code,
                            code == ErrorCode::kNonEmptyGroup ? "stop its members first" : "");
  });
}

}  // namespace braid::client

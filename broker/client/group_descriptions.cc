// describe_group() and describe_groups() of groups.h. Each type of group has an API of its own.
#include <fmt/core.h>

#include <map>
#include <set>
#include <utility>

#include "broker/client/coordinator_batches.h"
#include "broker/client/groups.h"
#include "broker/client/topics.h"
#include "protocol/messages/15_describe_groups.h"
#include "protocol/messages/69_consumer_group_describe.h"
#include "protocol/messages/77_share_group_describe.h"
#include "protocol/messages/89_streams_group_describe.h"
#include "protocol/messages/data_consumer_protocol_assignment.h"

namespace braid::client {
namespace {
namespace group_descriptions {

using protocol::ErrorCode;
using MaybeGroup = std::optional<GroupDescription>;
using Results = ResultsByName<MaybeGroup>;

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

template <class Topics>
void add_assignment(const Topics& topics, GroupMember& member) {
  for (const auto& topic : topics)
    member.assignment[std::string(topic.topic_name)].assign(topic.partitions.begin(), topic.partitions.end());
}

MaybeGroup to_description(const protocol::DescribeGroupsResponse::DescribedGroup& found) {
  if (found.group_state == "Dead") return std::nullopt;
  GroupDescription description{
      {std::string(found.group_id), "classic", std::string(found.protocol_type), std::string(found.group_state)},
      std::string(found.protocol_data)};
  for (const auto& member : found.members) {
    description.members.push_back(to_member(member, member.group_instance_id));
    if (found.protocol_type == "consumer")
      read_classic_assignment(member.member_assignment, description.members.back());
  }
  return description;
}

MaybeGroup to_description(const protocol::ConsumerGroupDescribeResponse::DescribedGroup& found) {
  GroupDescription description{{std::string(found.group_id), "consumer", "consumer", std::string(found.group_state)},
                               std::string(found.assignor_name)};
  for (const auto& member : found.members)
    add_assignment(member.assignment.topic_partitions,
                   description.members.emplace_back(to_member(member, member.instance_id)));
  return description;
}

MaybeGroup to_description(const protocol::ShareGroupDescribeResponse::DescribedGroup& found) {
  GroupDescription description{{std::string(found.group_id), "share", "share", std::string(found.group_state)},
                               std::string(found.assignor_name)};
  for (const auto& member : found.members)
    add_assignment(member.assignment.topic_partitions, description.members.emplace_back(to_member(member, {})));
  return description;
}

/// A member's assignment is the input partitions of its active tasks.
MaybeGroup to_description(const protocol::StreamsGroupDescribeResponse::DescribedGroup& found) {
  std::map<std::string_view, std::vector<std::string>> inputs;  // by subtopology
  if (found.topology && found.topology->subtopologies) {
    for (const auto& part : *found.topology->subtopologies) {
      std::vector<std::string>& topics = inputs[part.subtopology_id];
      topics.assign(part.source_topics.begin(), part.source_topics.end());
      for (const auto& topic : part.repartition_source_topics) topics.emplace_back(topic.name);
    }
  }
  GroupDescription description{{std::string(found.group_id), "streams", "streams", std::string(found.group_state)},
                               std::string(found.assignor_name.value_or(""))};
  for (const auto& member : found.members) {
    auto& assignment = description.members.emplace_back(to_member(member, member.instance_id)).assignment;
    for (const auto& tasks : member.assignment.active_tasks)
      for (const std::string& topic : inputs[tasks.subtopology_id])
        assignment[topic].assign(tasks.partitions.begin(), tasks.partitions.end());
  }
  return description;
}

/// Asks one API about the groups in `left`, and removes those that it has a result for. The API of classic groups comes
/// last, and has one for every group.
template <class Request, class Response>
Outcome<> describe_with(Connection& coordinator, std::vector<std::string>& left, Results& results,
                        const Deadline& deadline) {
  constexpr bool kIsLast = std::is_same_v<Request, protocol::DescribeGroupsRequest>;
  const Outcome<std::int16_t> version = coordinator.version_of(static_cast<protocol::ApiKey>(Request::kApiKey));
  if (version.has_error()) return kIsLast ? Outcome<>(version.error()) : Outcome<>();
  const auto make = [&](Names some) {
    const std::vector<std::string_view> ids = views_of(some);
    return prepare(Request{ids}, *version, coordinator.client_id());
  };
  const auto take = [&results](Names /*some*/, const Response& response) {
    for (const auto& found : response.groups) {
      if (found.error_code == ErrorCode::kGroupIdNotFound ||
          (!kIsLast && found.error_code == ErrorCode::kUnsupportedVersion)) {
        if (kIsLast) results.emplace(found.group_id, MaybeGroup());
        continue;
      }
      const Outcome<> valid =
          require_no_error(fmt::format("describe group {}", found.group_id), found.error_code, found.error_message);
      results.emplace(found.group_id, valid.has_value() ? Outcome<MaybeGroup>(to_description(found)) : valid.error());
    }
  };
  TRY_DO(call_pipelined<Response>(coordinator, left, *version, kGroupsPerRequest, make, take, deadline));
  std::erase_if(left, [&results](const std::string& id) { return results.contains(id); });
  return {};
}

Outcome<> describe_on(Connection& coordinator, Names groups, Results& results, const Deadline& deadline) {
  using protocol::ConsumerGroupDescribeRequest, protocol::ConsumerGroupDescribeResponse;
  using protocol::DescribeGroupsRequest, protocol::DescribeGroupsResponse;
  using protocol::ShareGroupDescribeRequest, protocol::ShareGroupDescribeResponse;
  using protocol::StreamsGroupDescribeRequest, protocol::StreamsGroupDescribeResponse;
  std::vector<std::string> left(groups.begin(), groups.end());
  for (const auto describe : {describe_with<ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse>,
                              describe_with<StreamsGroupDescribeRequest, StreamsGroupDescribeResponse>,
                              describe_with<ShareGroupDescribeRequest, ShareGroupDescribeResponse>,
                              describe_with<DescribeGroupsRequest, DescribeGroupsResponse>})
    if (!left.empty()) TRY_DO(describe(coordinator, left, results, deadline));
  return {};
}

Outcome<> drop_missing_partitions(const ResultsByName<TopicMetadata>& topics, GroupDescription& group) {
  for (GroupMember& member : group.members) {
    for (auto& [name, partitions] : member.assignment) {
      const Outcome<TopicMetadata>& topic = topics.at(name);
      if (topic.has_error() && topic.error().code != ErrorCode::kUnknownTopicOrPartition) return topic.error();
      const std::int32_t count = topic.has_value() ? topic->partition_count() : 0;
      std::erase_if(partitions, [count](std::int32_t index) { return index >= count; });
    }
  }
  return {};
}

/// A subtopology has as many tasks as its widest input has partitions, so a task may lack a partition of another.
void correct_streams_groups(Cluster& cluster, Results& results, const Deadline& deadline) {
  std::vector<Outcome<MaybeGroup>*> streams_groups;
  std::vector<std::string> inputs;
  for (auto& [id, result] : results) {
    if (result.has_error() || !*result || (*result)->summary.type != "streams") continue;
    streams_groups.push_back(&result);
    for (const GroupMember& member : (*result)->members)
      for (const auto& entry : member.assignment) inputs.push_back(entry.first);
  }
  const ResultsByName<TopicMetadata> topics = find_topics(cluster, inputs, deadline);
  for (Outcome<MaybeGroup>* const result : streams_groups)
    if (const Outcome<> dropped = drop_missing_partitions(topics, ***result); dropped.has_error())
      *result = dropped.error();
}

}  // namespace group_descriptions
}  // namespace

ResultsByName<std::optional<GroupDescription>> describe_groups(Cluster& cluster, Names groups,
                                                               const Deadline& deadline) {
  namespace own = group_descriptions;
  const auto attempt = [&](Names left, own::Results& results) -> Outcome<> {
    call_coordinators(cluster, left, results, deadline, [&](Connection& coordinator, Names some) {
      return own::describe_on(coordinator, some, results, deadline);
    });
    return {};
  };
  own::Results results = cluster.retry_each<own::MaybeGroup>(groups, deadline, attempt);
  own::correct_streams_groups(cluster, results, deadline);
  return results;
}

Outcome<std::optional<GroupDescription>> describe_group(Cluster& cluster, const std::string& group,
                                                        const Deadline& deadline) {
  return std::move(describe_groups(cluster, {&group, 1}, deadline).at(group));
}

}  // namespace braid::client

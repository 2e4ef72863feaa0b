#include "broker/client/share_groups.h"

#include <fmt/core.h>

#include <utility>
#include <vector>

#include "protocol/messages/77_share_group_describe.h"
#include "protocol/messages/90_describe_share_group_offsets.h"
#include "protocol/messages/91_alter_share_group_offsets.h"

namespace braid::client {

Outcome<std::optional<GroupDescription>> describe_share_group(Connection& coordinator, std::string_view group,
                                                              const Deadline& deadline) {
  using protocol::ErrorCode;
  std::optional<GroupDescription> description;
  if (coordinator.version_of(protocol::ApiKey::kShareGroupDescribe).has_error()) return description;
  const protocol::ShareGroupDescribeRequest request{.group_ids = {&group, 1}};
  TRY(const auto response, coordinator.call<protocol::ShareGroupDescribeResponse>(request, deadline));
  if (response.groups.size() != 1) return Failure{"a ShareGroupDescribe response lacks the group"};
  const auto& found = response.groups.front();
  if (found.error_code == ErrorCode::kGroupIdNotFound || found.error_code == ErrorCode::kUnsupportedVersion)
    return description;
  TRY_DO(require_no_error(fmt::format("describe group {}", group), found.error_code, found.error_message));
  description = {{std::string(group), "share", "share", std::string(found.group_state)},
                 std::string(found.assignor_name)};
  for (const auto& member : found.members) {
    GroupMember added{
        std::string(member.member_id), {}, std::string(member.client_id), std::string(member.client_host)};
    for (const auto& topic : member.assignment.topic_partitions)
      added.assignment[std::string(topic.topic_name)].assign(topic.partitions.begin(), topic.partitions.end());
    description->members.push_back(std::move(added));
  }
  return description;
}

Outcome<ShareOffsets> share_offsets(Cluster& cluster, const std::string& group, const Deadline& deadline) {
  const protocol::DescribeShareGroupOffsetsRequest::Group all_topics{group, std::nullopt};
  const protocol::DescribeShareGroupOffsetsRequest request{{&all_topics, 1}};
  const std::string action = "fetch the offsets of group " + group;
  return cluster.retry(deadline, [&]() -> Outcome<ShareOffsets> {
    TRY(Connection* const coordinator, cluster.coordinator(KeyType::kGroup, group, deadline));
    TRY(const auto response,
        coordinator->call<protocol::DescribeShareGroupOffsetsResponse>(request, deadline.within(kRequestSecondsMax)));
    if (response.groups.size() != 1) return Failure{"a DescribeShareGroupOffsets response lacks the group"};
    TRY_DO(require_no_error(action, response.groups.front().error_code));
    ShareOffsets offsets;
    for (const auto& topic : response.groups.front().topics) {
      const std::string name(topic.topic_name);
      for (const auto& partition : topic.partitions) {
        TRY_DO(require_no_error(action, partition.error_code));
        if (partition.start_offset >= 0) offsets.starts[name][partition.partition_index] = partition.start_offset;
        if (partition.lag >= 0) offsets.lags[name][partition.partition_index] = partition.lag;
      }
    }
    return offsets;
  });
}

Outcome<> alter_share_offsets(Cluster& cluster, const std::string& group, const GroupOffsets& offsets,
                              const Deadline& deadline) {
  using Request = protocol::AlterShareGroupOffsetsRequest;
  std::vector<std::vector<Request::Partition>> partitions;
  partitions.reserve(offsets.size());
  std::vector<Request::Topic> topics;
  for (const auto& [topic, of_topic] : offsets) {
    auto& listed = partitions.emplace_back();
    for (const auto& [index, offset] : of_topic) listed.push_back({index, offset});
    topics.push_back({topic, listed});
  }
  const Request request{group, topics};
  const std::string action = "set the offsets of group " + group;
  return cluster.retry(deadline, [&]() -> Outcome<> {
    TRY(Connection* const coordinator, cluster.coordinator(KeyType::kGroup, group, deadline));
    TRY(const auto response,
        coordinator->call<protocol::AlterShareGroupOffsetsResponse>(request, deadline.within(kRequestSecondsMax)));
    TRY_DO(require_no_error(action, response.error_code, response.error_message));
    for (const auto& topic : response.responses)
      for (const auto& partition : topic.partitions)
        TRY_DO(require_no_error(fmt::format("{} in {}-{}", action, topic.topic_name, partition.partition_index),
                                partition.error_code));
    return {};
  });
}

}  // namespace braid::client

#include "broker/client/share_groups.h"

#include <fmt/core.h>

#include <utility>
#include <vector>

#include "protocol/messages/91_alter_share_group_offsets.h"

namespace braid::client {

Outcome<GroupOffsets> share_start_offsets(Cluster& cluster, const std::string& group, const Deadline& deadline) {
  const GroupToFetch wanted{group, /*is_share=*/true};
  auto loaded = load_group_commits(cluster, {&wanted, 1}, deadline);
  TRY(const std::vector<GroupCommit> starts, std::move(loaded.at(group)));
  GroupOffsets offsets;
  for (const GroupCommit& each : starts)
    if (each.offset >= 0) offsets[each.topic][each.partition] = each.offset;
  return offsets;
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
  return cluster.retry(deadline, [&] -> Outcome<> {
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

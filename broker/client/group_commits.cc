#include "broker/client/group_commits.h"

#include "protocol/messages/09_offset_fetch.h"

namespace braid::client {

Outcome<std::vector<GroupCommit>> fetch_commits_on(Connection& coordinator, const std::string& group,
                                                   bool require_stable, const Deadline& deadline) {
  constexpr std::int16_t kRequireStableFrom = 7;
  TRY(const std::int16_t version, coordinator.version_of(protocol::ApiKey::kOffsetFetch));
  const protocol::OffsetFetchRequest request{
      .group_id = group, .topics = std::nullopt, .require_stable = require_stable && version >= kRequireStableFrom};
  TRY(const auto response,
      coordinator.call<protocol::OffsetFetchResponse>(request, deadline.within(kRequestSecondsMax)));
  TRY_DO(require_no_error("fetch the offsets of group " + group, response.error_code));
  std::vector<GroupCommit> commits;
  for (const auto& topic : response.topics)
    for (const auto& partition : topic.partitions)
      if (partition.committed_offset >= 0 || partition.error_code != protocol::ErrorCode::kNone)
        commits.push_back({std::string(topic.name), partition.partition_index, partition.committed_offset,
                           std::string(partition.metadata.value_or("")), partition.error_code});
  return commits;
}

}  // namespace braid::client

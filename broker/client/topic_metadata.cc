#include "broker/client/topic_metadata.h"

#include <fmt/core.h>

#include <numeric>

namespace braid::client {

std::vector<std::int32_t> TopicMetadata::all_partitions() const {
  std::vector<std::int32_t> all(partitions.size());
  std::iota(all.begin(), all.end(), 0);
  return all;
}

Outcome<> TopicMetadata::require_partition(std::int32_t partition) const {
  if (partition >= 0 && partition < partition_count()) return {};
  return Failure{
      fmt::format("topic {} has no partition {}; its partitions are 0 to {}", name, partition, partition_count() - 1)};
}

std::map<std::int32_t, std::vector<std::int32_t>> TopicMetadata::by_leader(std::span<const std::int32_t> wanted) const {
  std::map<std::int32_t, std::vector<std::int32_t>> groups;
  for (const std::int32_t partition : wanted) {
    const auto index = static_cast<std::size_t>(partition);
    groups[index < partitions.size() ? partitions[index].leader : kNoLeader].push_back(partition);
  }
  return groups;
}

Failure TopicMetadata::no_leader(std::int32_t partition) const {
  return {fmt::format("partition {}-{} has no leader", name, partition), true,
          protocol::ErrorCode::kLeaderNotAvailable};
}

}  // namespace braid::client

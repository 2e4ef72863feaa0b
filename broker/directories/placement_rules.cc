#include "broker/directories/placement_rules.h"

#include <algorithm>

#include "broker/partition/mirror_state.h"

namespace braid::broker {

bool is_assigned_in(const MetadataImage& image, const PartitionName& key) {
  const TopicImage* const topic = image.find(key.first);
  return topic != nullptr && image.hosts(*topic, key.second, image.node_id);
}

std::vector<PartitionName> changed_partitions(const MetadataChange& change) {
  std::vector<PartitionName> keys;
  for (const auto& [before, after] : change.topics) {
    const protocol::Uuid& id = (after != nullptr ? after : before)->id;
    const std::int32_t count_before = before != nullptr ? before->partition_count : 0;
    const std::int32_t count_after = after != nullptr ? after->partition_count : 0;
    for (auto index = std::min(count_before, count_after); index < std::max(count_before, count_after); ++index)
      keys.emplace_back(id, index);
    if (before == nullptr || after == nullptr) continue;
    for (const std::int32_t index : after->partitions.changed_since(before->partitions)) keys.emplace_back(id, index);
  }
  return keys;
}

bool has_other_leader(const MetadataImage& image, const PartitionName& key) {
  const PartitionState* const state = image.find(key.first)->partitions.find(key.second);
  return state != nullptr && state->phase != PartitionPhase::kElecting && state->leader != image.node_id;
}

storage::Offset first_offset(const TopicImage& topic, std::int32_t index) {
  return storage::Offset{topic.settings->mirror != nullptr ? topic.settings->mirror->partition(index).start : 0};
}

/// Consumers and share groups detect the loss by a leader epoch above the ones they know. A single broker kept those
/// only in the lost log, where each crash added one, so a count of seconds is certain to be higher.
storage::LeaderEpoch epoch_after_loss(protocol::WallTime now) {
  constexpr std::int64_t kSecondsUntil2020 = 1'577'836'800;
  constexpr std::int64_t kEpochMin = 1 << 20;  // for a clock that is not set
  constexpr std::int64_t kEpochMax = 2'000'000'000;
  return storage::LeaderEpoch{
      static_cast<std::int32_t>(std::clamp(now.milliseconds / 1000 - kSecondsUntil2020, kEpochMin, kEpochMax))};
}

}  // namespace braid::broker

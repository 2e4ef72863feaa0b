#include "broker/metadata/service/cluster_decisions.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <utility>

#include "broker/cluster/controller/placement.h"
#include "broker/metadata/limits.h"
#include "broker/metadata/partition_changes.h"
#include "broker/metadata/topics/replica_assignment.h"

namespace braid::broker {
namespace {

using PartitionRule = std::function<LeadershipDecision(const PartitionState&, const ReplicationPolicy&)>;

PartitionChanges apply_to_all_partitions(const MetadataImage& image, PartitionCursor* cursor,
                                         const PartitionRule& rule) {
  const PartitionCursor from = cursor != nullptr ? std::exchange(*cursor, {}) : PartitionCursor{};
  PartitionChanges changes;
  std::size_t examined = 0;
  for (auto next = image.by_name.from(from.topic); next != image.by_name.end(); ++next) {
    const TopicImage* const topic = next->get();
    const ReplicationPolicy policy = replication_policy(image, *topic);
    for (std::int32_t index = topic->name == from.topic ? from.index : 0; index < topic->partition_count; ++index) {
      if (changes.full() || (cursor != nullptr && ++examined > kPartitionsExaminedPerStepMax)) {
        if (cursor != nullptr) *cursor = {topic->name, index};
        return changes;
      }
      if (const PartitionState* const state = topic->partitions.find(index))
        changes.add(*topic, index, rule(*state, policy));
    }
  }
  return changes;
}

void grow_internal_topic(const MetadataImage& image, const TopicImage& topic, PartitionChanges& changes) {
  const std::size_t count = internal_replication_factor(image, topic.name);
  if (count < 2) return;
  const ReplicationPolicy policy = replication_policy(image, topic);
  ReplicaPlacer placer(*image.cluster, 0, excluded_brokers(image, topic.name));
  for (std::int32_t index = 0; index < topic.partition_count && !changes.full(); ++index) {
    const PartitionState* const state = changes.state(topic, index);
    if (state == nullptr || state->replicas.size() >= count || !state->removing.empty()) continue;
    BrokerIds target = placer.extend(state->replicas, count);
    // Otherwise the first broker of the cluster would remain the preferred coordinator of everything.
    std::ranges::sort(target);
    std::ranges::rotate(target, target.begin() + index % std::ssize(target));
    changes.add(topic, index, request_reassignment(*state, target, policy, *image.cluster));
  }
}

}  // namespace

std::vector<MetadataRecord> reconcile_cluster(const MetadataImage& image, PartitionCursor* cursor) {
  const MetadataRecord defaults =
      record_of_replication_defaults(replication_policy(*derive_topic_settings({}, *image.broker)));
  if (!image.replication_defaults || record_of_replication_defaults(*image.replication_defaults) != defaults)
    return {defaults};
  PartitionChanges changes =
      apply_to_all_partitions(image, cursor, [&](const PartitionState& state, const ReplicationPolicy& policy) {
        return reconcile_partition(state, policy, *image.cluster);
      });
  if (changes.full() || (cursor != nullptr && !cursor->at_start())) return changes.records();
  for (auto next = image.by_name.from("__"); next != image.by_name.end() && (*next)->name.starts_with("__"); ++next)
    if (is_internal_topic((*next)->name)) grow_internal_topic(image, **next, changes);
  return changes.records();
}

std::vector<MetadataRecord> raise_feature_level(const MetadataImage& image) {
  FeatureLevel common = kSupportedFeatureLevel;
  for (const auto& entry : image.cluster->brokers) common = std::min(common, entry.second.supported_level);
  if (common <= image.cluster->level) return {};
  return {record_of_feature_level(common)};
}

std::vector<MetadataRecord> balance_leaders(const MetadataImage& image, PartitionCursor* cursor) {
  const auto restore_preferred = [&](const PartitionState& state, const ReplicationPolicy& policy) {
    return restore_preferred_leader(state, policy, *image.cluster);
  };
  return apply_to_all_partitions(image, cursor, restore_preferred).records();
}

std::vector<MetadataRecord> apply_proposals(const MetadataImage& image, std::span<const ReplicaProposal> proposals) {
  PartitionChanges changes;
  for (const ReplicaProposal& proposal : proposals) {
    const TopicImage* const topic = image.find(proposal.key.topic);
    const PartitionState* const state = topic == nullptr ? nullptr : changes.state(*topic, proposal.key.index);
    if (state == nullptr) continue;
    changes.add(*topic, proposal.key.index,
                apply_proposal(*state, proposal, replication_policy(image, *topic), *image.cluster));
  }
  return changes.records();
}

}  // namespace braid::broker

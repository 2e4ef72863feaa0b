#include "broker/metadata/partition_changes.h"

#include <memory>
#include <utility>

#include "broker/metadata/limits.h"

namespace braid::broker {

ReplicationPolicy replication_policy(const TopicSettings& settings) {
  return {.mode = settings.replication_mode,
          .min_isr = settings.in_sync_replicas_min,
          .fsync = settings.durability == storage::Durability::kSynced,
          .unclean_election = settings.unclean_election};
}

ReplicationPolicy replication_policy(const MetadataImage& image, const TopicImage& topic) {
  ReplicationPolicy policy = replication_policy(*topic.settings);
  if (const auto& defaults = image.replication_defaults) {
    const storage::FlushSettings& flush = topic.settings->flush;
    if (!topic.configs.contains("replication.mode")) policy.mode = defaults->mode;
    if (!topic.configs.contains("min.insync.replicas")) policy.min_isr = defaults->min_isr;
    if (!topic.configs.contains("unclean.leader.election.enable")) policy.unclean_election = defaults->unclean_election;
    if (!flush.topic_mode && !flush.topic_messages) policy.fsync = defaults->fsync;
  }
  if (policy.mode == ReplicationMode::kAsync && is_internal_topic(topic.name)) policy.mode = ReplicationMode::kSync;
  return policy;
}

const PartitionImage* PartitionChanges::current(const TopicImage& topic, std::int32_t index) const {
  if (const auto changed = topics_.find(topic.id); changed != topics_.end()) {
    if (const auto found = changed->second.find(index); found != changed->second.end()) return found->second.get();
  }
  return topic.partitions.image(index).get();
}

const PartitionState* PartitionChanges::state(const TopicImage& topic, std::int32_t index) const {
  const PartitionImage* const partition = current(topic, index);
  return partition == nullptr ? nullptr : &partition->state;
}

void PartitionChanges::add(const TopicImage& topic, std::int32_t index, LeadershipDecision decision) {
  if (!decision) return;
  PartitionImage partition{std::move(decision->state)};
  const bool unclean = decision->election == ElectionKind::kUnclean;
  if (unclean || decision->election == ElectionKind::kLastResort) {
    partition.last_lossy_election = {partition.state.leader_epoch, decision->elected_end_offset, unclean};
  } else if (const PartitionImage* const before = current(topic, index)) {
    partition.last_lossy_election = before->last_lossy_election;
  }
  topics_[topic.id].insert_or_assign(index, std::make_shared<const PartitionImage>(std::move(partition)));
  ++count_;
}

void PartitionChanges::set(const TopicImage& topic, std::int32_t index, PartitionState state) {
  add(topic, index, LeadershipChange{std::move(state)});
}

bool PartitionChanges::full() const { return count_ >= kPartitionChangesPerCommitMax; }

std::vector<MetadataRecord> PartitionChanges::records(std::vector<MetadataRecord> preceding) const {
  for (const auto& [topic, changed] : topics_) {
    std::vector<IndexedPartition> partitions;
    partitions.reserve(changed.size());
    for (const auto& [index, partition] : changed) partitions.emplace_back(index, partition.get());
    append_partition_records(topic, partitions, preceding);
  }
  return preceding;
}

}  // namespace braid::broker

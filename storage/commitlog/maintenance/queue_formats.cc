#include "storage/commitlog/maintenance/queue_formats.h"

#include <algorithm>
#include <utility>

#include "storage/consumequeue/compact_format.h"
#include "storage/limits.h"

namespace braid::storage {
namespace {

/// The files that a partition does not use.
struct UnusedFormat {
  explicit UnusedFormat(const ShardPartition& of)
      : partition(of.id), identity(of.identity), format(other_format(of.identity->queue_format.load())) {}

  PartitionId partition;
  std::shared_ptr<const PartitionIdentity> identity;
  QueueFormat format;
};

}  // namespace

void QueueFormats::configure(std::set<TopicId> compact_topics) {
  if (compact_topics_ == compact_topics) return;
  const bool is_first = !compact_topics_;
  compact_topics_ = std::move(compact_topics);
  for (const auto& [id, partition] : source_.state.partitions()) {
    if (partition.identity->name.empty()) continue;
    if (is_first && partition.queue.end().value > 0) unchecked_.push_back(id);
    if (partition.identity->queue_format.load() != wanted(partition)) {
      pending_.insert(id);
    } else if (pending_.erase(id) > 0) {
      retire(id);  // the conversion is cancelled, and may have written files
    }
  }
  has_new_pending_ = true;
}

std::map<TopicId, QueueUsage> QueueFormats::usage() const {
  std::map<TopicId, QueueUsage> topics;
  for (const auto& [id, partition] : source_.state.partitions()) {
    QueueUsage& topic = topics[partition.identity->topic];
    const Offset begin = partition.queue.begin();
    topic.data_bytes += partition.slices.bytes_from(begin);
    if (partition.identity->queue_format.load() == QueueFormat::kRocketMq) {
      // Offsets that a replica has skipped are counted too, up to a bound that keeps the sum from overflowing.
      const std::int64_t units = std::min(partition.queue.end().value - begin.value, std::int64_t{1} << 40);
      topic.queue_bytes += units * std::int64_t{kQueueUnitBytes};
      continue;
    }
    for (const Slice& slice : partition.slices.living(begin))
      topic.queue_bytes += slice.entries * std::int64_t{kCompactEntryBytes};
  }
  return topics;
}

void QueueFormats::created(PartitionId partition) {
  const ShardPartition& made = *source_.state.partition(partition);
  if (compact_topics_) made.identity->queue_format.store(wanted(made));
}

void QueueFormats::step() {
  if (!std::exchange(has_new_pending_, false)) return;
  std::erase_if(pending_, [&](PartitionId id) {
    const ShardPartition* const partition = source_.state.partition(id);
    if (partition == nullptr) return true;
    if (partition->queue.written_end() > partition->queue.begin()) return false;
    switch_format(*partition);
    return true;
  });
  if (rebuild_) rebuild_->drop_if([&](PartitionId id) { return !pending_.contains(id) || retired_.contains(id); });
}

void QueueFormats::checkpoint_stored() { older_slot_ = std::exchange(newer_slot_, checkpoints_begun_); }

std::unique_ptr<StoreChore> QueueFormats::removal_chore() {
  if (retired_.empty() || needs_checkpoint()) return nullptr;
  std::vector<std::pair<UnusedFormat, Offset>> due;
  while (!retired_.empty() && due.size() < kQueuesRemovedAtOnceMax) {
    if (const ShardPartition* const partition = source_.state.partition(retired_.extract(retired_.begin()).value()))
      due.emplace_back(UnusedFormat(*partition), partition->start.shown(progress_.synced()));
  }
  return std::make_unique<FreeSpace>([&queues = queues_, removals = std::move(due)]() -> Result<void> {
    for (const auto& [unused, log_start] : removals) {
      TRY_DO(queues.remove_format(unused.identity->queue_name(unused.format)));
      // The log start may have passed some of the new files while they were built.
      TRY_DO(queues.trim(unused.identity->queue_name(), log_start));
    }
    return protocol::ok();
  });
}

std::unique_ptr<StoreChore> QueueFormats::next_chore() {
  if (is_closing_) return nullptr;
  if (!unchecked_.empty()) return leftover_chore();
  if (rebuild_) {
    rebuild_->drop_stale();  // they stay pending for the next pass
  } else {
    if (pending_.empty() || !retired_.empty()) return nullptr;
    has_new_pending_ = true;  // some may have been emptied or removed
    step();
    if (pending_.empty()) return nullptr;
    std::vector<QueueRebuild::Queue> queues;
    queues.reserve(pending_.size());
    for (const PartitionId id : pending_) queues.push_back({id, wanted(*source_.state.partition(id))});
    rebuild_ = std::make_shared<QueueRebuild>(source_, queues, progress_.synced());
  }
  rebuild_->catch_up(progress_.synced());
  remaining_bytes_ = rebuild_->remaining_bytes();
  auto chore = std::make_unique<FunctionChore>([&files = queues_, rebuild = rebuild_] { return rebuild->step(files); });
  chore->then([this](bool disk_full) {
    if (!disk_full && rebuild_->done()) finish_pass();
  });
  return chore;
}

/// No other task has written to the old files since catch_up(), so the new ones hold the same offsets.
void QueueFormats::finish_pass() {
  rebuild_->drop_stale();
  for (const PartitionId id : rebuild_->partitions())
    if (!retired_.contains(id) && pending_.erase(id) > 0) switch_format(*source_.state.partition(id));
  rebuild_.reset();
  remaining_bytes_ = 0;
}

QueueFormat QueueFormats::wanted(const ShardPartition& partition) const {
  return compact_topics_->contains(partition.identity->topic) ? QueueFormat::kCompact : QueueFormat::kRocketMq;
}

void QueueFormats::switch_format(const ShardPartition& partition) {
  partition.identity->queue_format.store(wanted(partition));
  partition.identity->queue_rebuilt.store(false);
  if (partition.queue.written_end().value > 0 || retired_.contains(partition.id)) retire(partition.id);
}

void QueueFormats::retire(PartitionId partition) {
  retired_.insert(partition);
  last_retired_at_ = checkpoints_begun_;
}

std::unique_ptr<StoreChore> QueueFormats::leftover_chore() {
  const auto found = std::make_shared<std::vector<UnusedFormat>>();
  for (; !unchecked_.empty() && found->size() < kQueuesCheckedAtOnceMax; unchecked_.pop_back())
    if (const ShardPartition* const partition = source_.state.partition(unchecked_.back()))
      found->emplace_back(*partition);
  auto chore = std::make_unique<FunctionChore>([&queues = queues_, found] {
    std::erase_if(*found,
                  [&](const UnusedFormat& each) { return !queues.has_format(each.identity->queue_name(each.format)); });
    return protocol::ok();
  });
  chore->then([this, found](bool /*disk_full*/) {
    for (const UnusedFormat& each : *found) retire(each.partition);
  });
  return chore;
}

}  // namespace braid::storage

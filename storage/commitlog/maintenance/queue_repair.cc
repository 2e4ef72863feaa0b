#include "storage/commitlog/maintenance/queue_repair.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>

#include "storage/commitlog/read/log_reader.h"
#include "storage/commitlog/recovery/queue_check.h"
#include "storage/commitlog/state/checkpoint.h"
#include "storage/limits.h"

namespace braid::storage {

Result<void> QueueRepair::rebuild_now(const std::vector<PartitionId>& damaged) {
  const std::shared_ptr<QueueRebuild> rebuild = rebuild_of(damaged);
  if (!rebuild) return protocol::ok();
  Result<void> built = protocol::ok();
  do {
    built = rebuild->step(shard_.queues);
  } while (built.has_value() && !rebuild->done());
  if (is_disk_full(built)) {
    retry(rebuild);
    return protocol::ok();
  }
  mark_done(*rebuild);
  return built;
}

std::unique_ptr<StoreChore> QueueRepair::check_chore() {
  if (!unchecked_.slot && unchecked_.queues.empty()) return nullptr;
  std::vector<QueueInFiles> queues;
  while (!unchecked_.queues.empty() && queues.size() < kQueuesCheckedAtOnceMax) {
    const PartitionId id = unchecked_.queues.back();
    unchecked_.queues.pop_back();
    const ShardPartition* const partition = shard_.state.partition(id);
    if (partition != nullptr && partition->queue.written_end() > partition->queue.begin())
      queues.push_back({id, partition->identity, partition->queue.begin(), partition->queue.written_end()});
  }
  struct Damage {
    std::optional<int> slot;
    std::vector<PartitionId> partitions;
  };
  const auto found = std::make_shared<Damage>();
  auto chore = std::make_unique<FunctionChore>(
      [&shard = shard_, found, slot = std::exchange(unchecked_.slot, {}), checked = std::move(queues)] {
        const protocol::Bytes bytes = slot ? load_checkpoint_slot(shard.files, *slot) : protocol::Bytes{};
        if (!bytes.empty() && read_checkpoint(bytes, shard.identity.store).fault != CheckpointFault::kNone)
          found->slot = slot;
        for (const QueueInFiles& queue : checked)
          if (!stands(shard.queues, queue)) found->partitions.push_back(queue.partition);
        return protocol::ok();
      });
  chore->then([this, found](bool /*disk_full*/) {
    if (const auto slot = found->slot)
      shard_.report.add({RecoveryFinding::Kind::kBadCheckpoint, "checkpoint/" + std::to_string(*slot), {}, 0});
    for (const PartitionId id : found->partitions) rebuild_later(id);
  });
  return chore;
}

std::unique_ptr<StoreChore> QueueRepair::rebuild_chore() {
  if (shard_.reader->take_doubts())
    for (const auto& [id, partition] : shard_.state.partitions())
      if (partition.identity->queue_doubted.exchange(false)) rebuild_later(id);
  if (rebuild_) std::ranges::copy(rebuild_->drop_stale(), std::back_inserter(damaged_));
  if (!rebuild_ && !damaged_.empty()) rebuild_ = rebuild_of(std::exchange(damaged_, {}));
  if (!rebuild_) return nullptr;
  rebuild_->catch_up(shard_.progress.synced());
  auto chore =
      std::make_unique<FunctionChore>([&queues = shard_.queues, rebuild = rebuild_] { return rebuild->step(queues); });
  chore->then([this](bool disk_full) {
    if (disk_full) return retry(std::exchange(rebuild_, nullptr));
    if (!rebuild_->done()) return;
    mark_done(*rebuild_);
    rebuild_.reset();
  });
  return chore;
}

void QueueRepair::retry(std::shared_ptr<QueueRebuild> rebuild) {
  if (rebuild->is_spent()) {
    for (const PartitionId id : rebuild->partitions()) rebuild_later(id);
  } else {
    rebuild_ = std::move(rebuild);
  }
}

void QueueRepair::rebuild_later(PartitionId id) {
  const ShardPartition* const partition = shard_.state.partition(id);
  if (partition == nullptr || partition->identity->queue_rebuilt.load()) return;
  if (std::ranges::find(damaged_, id) == damaged_.end()) damaged_.push_back(id);
}

/// Null when there is nothing of them in files.
std::shared_ptr<QueueRebuild> QueueRepair::rebuild_of(const std::vector<PartitionId>& partitions) {
  std::vector<QueueRebuild::Queue> queues;
  for (const PartitionId id : partitions) {
    const ShardPartition* const partition = shard_.state.partition(id);
    if (partition == nullptr || partition->identity->name.empty()) continue;
    const ConsumeQueue& queue = partition->queue;
    const PartitionSlices::Range living = partition->slices.living(queue.begin());
    if (living.empty() || queue.written_end() <= queue.begin()) continue;
    const PartitionIdentity& identity = *partition->identity;
    shard_.report.add({RecoveryFinding::Kind::kBadQueue, shard_.queues.queue_directory(identity.queue_name()),
                       living.front().file, 0});
    queues.push_back({id, identity.queue_format.load()});
  }
  if (queues.empty()) return nullptr;
  const QueueRebuild::Source source{shard_.files, shard_.state, shard_.geometry, shard_.identity.seed,
                                    shard_.options.queue_rebuild_step_bytes};
  return std::make_shared<QueueRebuild>(source, queues, shard_.progress.synced());
}

void QueueRepair::mark_done(const QueueRebuild& rebuild) const {
  for (const PartitionId id : rebuild.partitions())
    if (const ShardPartition* const partition = shard_.state.partition(id))
      partition->identity->queue_rebuilt.store(true);
}

}  // namespace braid::storage

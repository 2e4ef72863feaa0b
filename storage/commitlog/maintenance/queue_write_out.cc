#include "storage/commitlog/maintenance/queue_write_out.h"

#include <utility>

#include "storage/limits.h"

namespace braid::storage {

QueueWriteOut::QueueWriteOut(FileSystem& files, ConsumeQueueFiles& queues, const LogProgress& progress,
                             ShardState& state, const Options& options)
    : files_(files), queues_(queues), progress_(progress), state_(state), options_(options) {
  for (const auto& [id, partition] : state.partitions())
    if (is_full(partition.queue)) full_.push_back(id);
}

void QueueWriteOut::grown(PartitionId partition, const ConsumeQueue& queue, std::size_t from_bytes) {
  if (from_bytes <= options_.queue_bytes_max && is_full(queue)) full_.push_back(partition);
  gathered_bytes_ += queue.waiting_bytes() - from_bytes;
  if (gathered_bytes_ < options_.round_bytes) return;
  gathered_bytes_ = 0;
  in_round_ = true;
}

std::unique_ptr<StoreChore> QueueWriteOut::next_chore() {
  if (!in_round_) return nullptr;
  std::vector<WriteQueues::Item> items;
  std::vector<PartitionId> later;  // nothing of them is synced yet
  const LogPosition synced = progress_.synced();
  while (!full_.empty() && items.size() < kQueuesWrittenAtOnceMax) {
    const PartitionId id = full_.back();
    full_.pop_back();
    ShardPartition* const partition = state_.partition(id);
    if (partition == nullptr || partition->identity->name.empty() || partition->queue.is_taken()) continue;
    WriteQueues::Item item{.partition = id, .identity = {}, .begin = {}, .units = {}};
    if (!partition->queue.take(synced, item.units)) {
      later.push_back(id);
      continue;
    }
    item.identity = partition->identity;
    item.begin = partition->start.shown(synced);
    items.push_back(std::move(item));
  }
  full_.insert(full_.end(), later.begin(), later.end());
  in_round_ = !items.empty();
  if (items.empty()) return nullptr;
  auto chore = std::make_unique<WriteQueues>(files_, queues_, std::move(items));
  chore->then([this, &done = *chore](bool disk_full) { finish(done, disk_full); });
  return chore;
}

void QueueWriteOut::finish(const WriteQueues& chore, bool disk_full) {
  for (const WriteQueues::Item& item : chore.items()) {
    ShardPartition* const partition = state_.partition(item.partition);
    if (partition == nullptr) continue;
    if (disk_full) {
      partition->queue.give_back();
    } else {
      partition->queue.written();
    }
    if (is_full(partition->queue)) full_.push_back(item.partition);
  }
}

}  // namespace braid::storage

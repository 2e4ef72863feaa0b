#include "storage/commitlog/maintenance/queue_trim.h"

#include "storage/consumequeue/consume_queue_format.h"

namespace braid::storage {

void QueueTrim::trimmed(PartitionId partition, Offset from, Offset to, LogPosition entry_end) {
  if (from.value / kQueueFileUnits != to.value / kQueueFileUnits) due_at_[partition] = entry_end;
}

std::unique_ptr<StoreChore> QueueTrim::next_chore(LogPosition synced) {
  while (!due_at_.empty() && due_at_.begin()->second <= synced) {
    const ShardPartition* const partition = state_.partition(due_at_.extract(due_at_.begin()).key());
    if (partition == nullptr || partition->identity->name.empty()) continue;
    return std::make_unique<FreeSpace>([this, identity = partition->identity, start = partition->start.shown(synced)] {
      return queues_.trim(identity->queue_name(), start);
    });
  }
  return nullptr;
}

}  // namespace braid::storage

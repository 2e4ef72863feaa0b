#include "storage/commitlog/maintenance/queue_trim.h"

#include <utility>
#include <vector>

#include "storage/consumequeue/consume_queue_format.h"
#include "storage/limits.h"

namespace braid::storage {

void QueueTrim::trimmed(const ShardPartition& partition, Offset from, bool had_files, LogPosition entry_end) {
  const bool passes_file = from.value / kQueueFileUnits != partition.start.decided().value / kQueueFileUnits;
  if (passes_file || (had_files && partition.identity->is_relocated)) review(partition.id, entry_end);
}

std::unique_ptr<StoreChore> QueueTrim::next_chore(LogPosition synced) {
  struct Trim {
    std::shared_ptr<const PartitionIdentity> identity;
    Offset start;
    bool is_relocated = false;
  };
  std::vector<Trim> due;
  while (!due_at_.empty() && due_at_.begin()->second <= synced && due.size() < kQueuesRemovedAtOnceMax) {
    const ShardPartition* const partition = state_.partition(due_at_.extract(due_at_.begin()).key());
    if (partition == nullptr || partition->identity->name.empty()) continue;
    due.push_back({partition->identity, partition->start.shown(synced), partition->identity->is_relocated});
  }
  if (due.empty()) return nullptr;
  return std::make_unique<FreeSpace>([this, trims = std::move(due)] -> Result<void> {
    for (const Trim& each : trims) {
      const QueueName name = each.identity->queue_name();
      TRY_DO(queues_.trim(name, each.start));
      if (each.is_relocated) TRY_DO(queues_.remove_if_passed(name, each.start));
    }
    return protocol::ok();
  });
}

}  // namespace braid::storage

#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "storage/commitlog/maintenance/store_chores.h"
#include "storage/commitlog/open_shard.h"
#include "storage/commitlog/recovery/queue_rebuild.h"

namespace braid::storage {

/// Finds queues whose files don't lead to what they should, by what reads met and by a look at those that an open left
/// unread, and builds them anew from the log: each once while the store is open. docs/internals/storage.md, "A damaged
/// queue". The lane's.
class QueueRepair {
 public:
  /// What an open left unread: queues, the last ones first, and a checkpoint slot.
  struct Unchecked {
    std::vector<PartitionId> queues;
    std::optional<int> slot;
  };
  /// The shard must outlive this object. What is found is added to its report.
  QueueRepair(OpenShard& shard, Unchecked unchecked) : shard_(shard), unchecked_(std::move(unchecked)) {}

  /// Before anything is served. A full disk must not keep a broker from starting: there maintenance goes on with it.
  Result<void> rebuild_now(const std::vector<PartitionId>& damaged);
  /// Looks at what is unchecked; null: nothing is.
  std::unique_ptr<StoreChore> check_chore();
  /// A step of building damaged queues anew; null: there are none.
  std::unique_ptr<StoreChore> rebuild_chore();

 private:
  /// Unless that was done already.
  void rebuild_later(PartitionId partition);
  std::shared_ptr<QueueRebuild> rebuild_of(const std::vector<PartitionId>& partitions);
  /// They stand, or the log itself is damaged: another look would find the same.
  void mark_done(const QueueRebuild& rebuild) const;
  /// Continues a rebuild that met a full disk, or starts it over.
  void retry(std::shared_ptr<QueueRebuild> rebuild);

  OpenShard& shard_;
  Unchecked unchecked_;
  std::vector<PartitionId> damaged_;
  std::shared_ptr<QueueRebuild> rebuild_;  // under way
};

}  // namespace braid::storage

#pragma once

#include <memory>
#include <optional>
#include <vector>

#include "protocol/base/result.h"
#include "protocol/base/uuid.h"
#include "storage/commitlog/format/log_geometry.h"
#include "storage/commitlog/maintenance/store_chores.h"
#include "storage/commitlog/read/log_reader.h"
#include "storage/commitlog/recovery/queue_rebuild.h"
#include "storage/commitlog/recovery/recovery_report.h"
#include "storage/commitlog/recovery/replay.h"
#include "storage/commitlog/state/shard_state.h"
#include "storage/commitlog/write/log_progress.h"
#include "storage/consumequeue/consume_queue_files.h"
#include "storage/env/file_system.h"
#include "storage/types.h"

namespace braid::storage {

/// Finds queues whose files don't lead to what they should, by what reads met and by a look at those that an open left
/// unread, and builds them anew from the log: each once while the store is open. docs/storage.md, "A damaged queue".
/// The lane's.
class QueueRepair {
 public:
  /// All outlive it; what is found is added to `report`.
  struct Shard {
    FileSystem& files;
    ConsumeQueueFiles& queues;
    LogReader& reader;
    const LogProgress& progress;
    const ShardState& state;
    RecoveryReport& report;
    LogGeometry geometry;
    protocol::Uuid store;
    std::uint32_t seed = 0;
    std::int64_t step_bytes = kQueueRebuildStepBytes;
  };
  /// What an open left unread: queues, the last ones first, and a checkpoint slot.
  struct Unchecked {
    std::vector<PartitionId> queues;
    std::optional<int> slot;
  };
  QueueRepair(const Shard& shard, Unchecked unchecked) : shard_(shard), unchecked_(std::move(unchecked)) {}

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

  const Shard shard_;
  Unchecked unchecked_;
  std::vector<PartitionId> damaged_;
  std::shared_ptr<QueueRebuild> rebuild_;  // under way
};

}  // namespace braid::storage

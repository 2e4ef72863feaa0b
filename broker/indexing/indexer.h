#pragma once

#include <cstddef>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "broker/indexing/index_catalog.h"
#include "broker/indexing/index_tasks.h"
#include "broker/logging/log_rate.h"
#include "broker/metadata/service/metadata_log.h"
#include "broker/runtime/timer.h"
#include "broker/runtime/workers.h"

namespace braid::broker {

/// Builds the tag queues and the key index, and backfills tag hashes, from ordinary reads on a thread of its own. No
/// request waits for it, and no answer depends on it: readers scan what it has not reached.
/// docs/internals/decisions/indexing.md gives the reasons. Belongs to the lane.
class Indexer {
 public:
  /// All arguments must outlive this object.
  Indexer(PartitionRegistry& registry, MetadataLog& metadata)
      : registry_(registry), metadata_(metadata), timer_(registry.lane().loop()) {}

  /// Loads the checkpoint from the directory and starts indexing. `tags` is null without ConsumeQueues.
  void start(storage::FileSystem& directory, storage::QueueTags* tags);
  /// Indexes what is left, for at most kIndexShutdownMax. The loops have stopped, and the store is still open.
  void stop();
  /// Writes the last checkpoint. The store was closed successfully, so all indexed records are durable.
  void close();

  // -- for readers

  PartitionRegistry& registry() { return registry_; }
  LaneServices& lane() { return lane_; }
  MetadataLog& metadata() { return metadata_; }
  /// Null before start().
  storage::FileSystem* files() { return files_; }
  /// Null if the partition has no index. Valid until the caller suspends.
  IndexCatalog::Entry* find(const Partition& partition) { return catalog_ ? catalog_->find(partition) : nullptr; }
  /// The last checkpoint, which says what can be looked up in the IndexFiles. May be null.
  std::shared_ptr<const storage::IndexCheckpoint> committed() const { return committed_; }
  /// Rebuilds the key index, unless the failed look-up used an outdated checkpoint.
  void report_corrupt_keys(std::shared_ptr<const storage::IndexCheckpoint> used) { corrupt_ = std::move(used); }

 private:
  class Commit;

  void step();
  void run_task();
  void finish_task();
  void follow_changes();
  /// Begins and completes the replacement of an IndexFile that holds keys which are due for erasure.
  void advance_replacement();
  bool commit_is_due() const;
  std::unique_ptr<IndexTask> next_commit();
  /// Looks at up to `visits_max` marked partitions.
  std::unique_ptr<IndexTask> next_partition_task(std::size_t visits_max);

  PartitionRegistry& registry_;
  LaneServices& lane_ = registry_.lane();
  MetadataLog& metadata_;
  Timer timer_;
  storage::FileSystem* files_ = nullptr;
  std::shared_ptr<const MetadataImage> image_;
  std::optional<IndexCatalog> catalog_;
  std::shared_ptr<const storage::IndexCheckpoint> stored_;     // the catalog's changes are relative to it
  bool has_failed_commit_ = false;                             // the file may then hold something else
  std::shared_ptr<const storage::IndexCheckpoint> committed_;  // the same, or null while the keys are rebuilt
  std::shared_ptr<const storage::IndexCheckpoint> corrupt_;
  storage::IndexedId cursor_;                       // partitions take turns
  IndexCatalog::Entry* task_entry_ = nullptr;       // null during a commit
  std::vector<storage::LogPosition> awaited_sync_;  // by store; the next commit waits for them
  protocol::Instant worked_at_;
  protocol::Instant committed_at_;
  protocol::Instant rechecked_at_;
  LogRate error_rate_;

  // These belong to the indexer's thread while a task runs.
  std::optional<storage::IndexWriter> writer_;
  std::unique_ptr<IndexTask> task_;
  std::optional<protocol::Result<void>> outcome_;

  std::optional<Workers> thread_;  // started by the first task; last, so that it ends first
};

}  // namespace braid::broker

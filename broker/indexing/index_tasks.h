#pragma once

#include <memory>

#include "broker/indexing/index_catalog.h"
#include "broker/runtime/job.h"
#include "storage/index/index_writer.h"

namespace braid::broker {

/// A step of the indexer. Only one exists at a time, and the catalog does not change meanwhile.
class IndexTask {
 public:
  virtual ~IndexTask() = default;
  /// Called once. The result reads the partition's files before run(), and may outlive this object.
  virtual Job loader() {
    return [] {};
  }
  /// Runs on the indexer's thread.
  virtual protocol::Result<void> run() = 0;
  /// Runs on the lane if run() succeeded.
  virtual void finish() = 0;
};

/// What a task for one partition uses. All of it outlives the task.
struct IndexTaskContext {
  storage::QueueTags* tags;  // null: the layout has no ConsumeQueues
  storage::IndexWriter& writer;
  IndexCatalog& catalog;
  storage::IndexedId id;
  IndexCatalog::Entry& entry;
};

/// The next task for a refreshed entry: to verify a page of tag hashes, or to index records. Null if there is none.
std::unique_ptr<IndexTask> next_index_task(const IndexTaskContext& context, const Partition& partition);

}  // namespace braid::broker

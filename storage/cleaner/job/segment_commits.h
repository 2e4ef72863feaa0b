#pragma once

#include <cstddef>
#include <functional>
#include <span>
#include <vector>

#include "storage/cleaner/job/store_access.h"
#include "storage/env/sync_watch.h"

namespace braid::storage {

/// Commits the new segments of many partitions together. A partition costs the fsyncs of its own files and of its
/// directory, and all partitions share the other durable steps. A job keeps this object for one step, so no other job
/// sees a change that is waiting here.
class SegmentCommits {
 public:
  struct Change {
    SyncWatch watch;  // created before the first write of the segments
    /// On the lane. Appends the catalog entry. If it fails with stale_read, only this change is dropped.
    std::function<Result<LogPosition>()> record;
    /// On the lane, once that entry is durable.
    std::function<void()> on_durable = {};
  };

  /// The argument must outlive this object.
  explicit SegmentCommits(StoreAccess& access) : access_(access) {}

  /// Must precede the writing of segments. The first call creates the catalog, and ensures that no crash can take back
  /// the records that have been surveyed so far.
  Result<void> prepare();
  void add(const PartitionKey& key, std::span<const RelocatedSegment> written, Change change);
  /// Whether the job must end its step.
  bool is_full() const;
  /// Commits or drops all added changes. Nothing is committed if a sync of the directory has failed since one of them
  /// was begun.
  Result<void> commit();

 private:
  StoreAccess& access_;
  bool is_prepared_ = false;
  PathSet paths_;
  std::vector<Change> changes_;
};

}  // namespace braid::storage

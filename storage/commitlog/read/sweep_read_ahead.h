#pragma once

#include <atomic>
#include <cstddef>
#include <mutex>
#include <span>

#include "storage/commitlog/read/read_ahead.h"
#include "storage/commitlog/read/sweep_plan.h"
#include "storage/env/open_files.h"

namespace braid::storage {

/// Starts the read-ahead of each SweepPlan, and keeps what a single plan cannot know: whether other readers share its
/// part of the log, and whether sparse reads have recently missed the page cache. It never waits for those reads. Any
/// thread.
class SweepReadAhead {
 public:
  /// `files` must outlive this object.
  SweepReadAhead(LogGeometry geometry, OpenFiles& files) : geometry_(geometry), files_(files) {}

  /// For how many bytes the extents of this read should be looked up. Reads from a warm log look up only their own.
  std::size_t lookup_bytes(const ReadRequest& request) const;
  /// Called before the sweep's own entries are loaded. A sparse read gets read-ahead only if `is_mapped`, because no
  /// other read notices a miss.
  void start(const SweepPlan& plan, bool is_mapped, LogPosition tail_begin);
  /// Some entries of this sweep were not in the page cache.
  void note_miss(const SweepPlan& plan);

 private:
  void request(std::span<const Stretch> stretches);

  const LogGeometry geometry_;
  OpenFiles& files_;
  std::atomic<int> look_aheads_left_{0};
  std::mutex mutex_;
  ReadAhead shared_;  // under the mutex
};

}  // namespace braid::storage

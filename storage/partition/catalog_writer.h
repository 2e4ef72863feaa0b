#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <mutex>
#include <set>
#include <span>
#include <string>
#include <unordered_set>
#include <vector>

#include "storage/env/file_system.h"
#include "storage/partition/catalog.h"
#include "storage/partition/io_pool.h"
#include "storage/partition/write_budget.h"
#include "storage/partition/write_queue.h"

namespace braid::storage {

/// Keeps the catalog and the partition directories consistent. Files are synced before the catalog refers to them, and
/// deleted only after it no longer does. Thread-safe; functions that return a Result wait for the disk, run one at a
/// time, and may be repeated after a full disk.
class CatalogWriter {
 public:
  /// The arguments must outlive this object.
  CatalogWriter(FileSystem& files, Catalog& catalog, IoPool& pool, WriteBudget& budget, std::size_t separate_syncs_max)
      : files_(files), catalog_(catalog), pool_(pool), budget_(budget), separate_syncs_max_(separate_syncs_max) {}

  /// Performs the changes with one catalog commit. Without `create_files`, new partitions get no files yet.
  Result<void> apply(std::span<const PartitionChange> changes, bool create_files);
  /// Takes a checkpoint and then commits the state.
  Result<void> set_run_state(RunState state);

  /// As Catalog::directories(). Waits for a running commit.
  std::set<std::string> directories() {
    const std::lock_guard commit_lock(commit_mutex_);
    return catalog_.directories();
  }

  /// Includes the partition in the next checkpoint.
  void mark_changed(const std::shared_ptr<PartitionLog>& log);
  std::size_t changed_count() const;
  /// Advances the recovery points of the changed partitions.
  Result<void> checkpoint();

  /// Whether delete_obsolete() has work. A trimmed segment is kept while a planned read refers to it.
  bool has_obsolete() const;
  Result<void> delete_obsolete();

 private:
  using Logs = std::vector<std::shared_ptr<PartitionLog>>;
  struct Obsolete {
    std::string directory;
    std::shared_ptr<Segment> segment;
    bool is_unused() const { return segment.use_count() == 1; }
  };

  static Result<void> prepare(const PartitionChange& change, bool create_files);
  Result<void> sync_new_directories(std::span<const PartitionChange> changes);
  Result<void> commit(const Logs& logs);
  Result<void> sync(const SegmentList& segments, std::size_t partition_count);
  Result<void> complete(const PartitionChange& change);
  Result<void> delete_obsolete_in(const std::string& directory);
  Result<void> retire_directory(const std::shared_ptr<PartitionLog>& log);

  FileSystem& files_;
  Catalog& catalog_;
  IoPool& pool_;
  WriteBudget& budget_;
  const std::size_t separate_syncs_max_;

  std::mutex commit_mutex_;  // held while waiting for the disk; taken before mutex_
  bool applying_ = false;    // a full disk has interrupted apply()
  std::uint64_t retired_ = 0;

  mutable std::mutex mutex_;  // never held during a system call
  std::unordered_set<std::shared_ptr<PartitionLog>> changed_;
  std::list<Obsolete> obsolete_;
  std::vector<std::string> retired_directories_;
};

}  // namespace braid::storage

#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>

#include "protocol/base/recycled_memory.h"
#include "storage/commitlog/format/log_geometry.h"
#include "storage/commitlog/read/batch_collector.h"
#include "storage/commitlog/read/sweep_plan.h"
#include "storage/commitlog/write/tail.h"
#include "storage/env/open_files.h"

namespace braid::storage {

struct WantedEntry {
  Extent extent;
  BatchCollector* collector = nullptr;
};

/// Loads the entries of one request, of any number of partitions, in one forward pass over the log. Small entries
/// that lie close together are read with one call. Used by one thread, for one request; waits for the disk.
class EntryLoader {
 public:
  /// `opened_at` is the log's end when the store was opened: the tail's bytes below it came from disk.
  EntryLoader(LogGeometry geometry, LogPosition opened_at, const Tail& tail, OpenFiles& files)
      : geometry_(geometry), opened_at_(opened_at), tail_(tail), files_(files) {}

  /// Makes every entry that has left the tail fail, with stale_read as the shortage().
  void avoid_disk() { avoids_disk_ = true; }
  /// Hands every entry to its collector, reordering `entries`. One collector's entries must have rising positions.
  void load(std::span<WantedEntry> entries, const SweepPlan& sweep);

  /// The bytes read from files, and those of them that belong to wanted entries.
  std::uint64_t read_bytes() const { return read_bytes_; }
  std::uint64_t wanted_bytes() const { return wanted_bytes_; }
  /// Set if a read failed for lack of descriptors or memory. A failed collector then proves no corruption.
  const boost::system::error_code& shortage() const { return shortage_; }

 private:
  using Entries = std::span<const WantedEntry>;

  void load_from_one_file(Entries entries, bool is_sequential);
  void prefetch(File& file, Entries entries) const;
  bool load_merged(Entries entries);
  void load_alone(const WantedEntry& entry);
  bool read_file(LogPosition at, MutableBytes into);
  /// Null if the file cannot be opened.
  File* file_at(LogPosition at);

  const LogGeometry geometry_;
  const LogPosition opened_at_;
  const Tail& tail_;
  OpenFiles& files_;
  bool avoids_disk_ = false;
  std::shared_ptr<File> file_;
  LogPosition file_begin_;
  protocol::RecycledBytes merged_;
  std::uint64_t read_bytes_ = 0;
  std::uint64_t wanted_bytes_ = 0;
  boost::system::error_code shortage_;
};

}  // namespace braid::storage

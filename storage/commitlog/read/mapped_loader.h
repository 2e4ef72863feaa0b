#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>

#include "protocol/base/recycled_memory.h"
#include "storage/commitlog/format/log_geometry.h"
#include "storage/commitlog/read/sweep_plan.h"
#include "storage/commitlog/state/shard_partition.h"
#include "storage/env/mapping_cache.h"
#include "storage/env/open_files.h"
#include "storage/log_store.h"

namespace braid::storage {

/// Loads the entries of one request into the page cache and verifies them there, in one forward pass over the log. It
/// reports no errors: a read that meets any problem is left to the EntryLoader, which finds the cause. Used by one
/// thread, for one request; waits for the disk.
class MappedLoader {
 public:
  struct Log {
    LogGeometry geometry;
    std::uint32_t seed = 0;
    LogPosition tail_begin;  // the files do not change below it
  };

  MappedLoader(const Log& log, OpenFiles& files, std::size_t read_count)
      : log_(log), files_(files), count_(read_count) {}

  /// Offers the read with this index. It is ignored unless the plan allows mappings and its entries suit them. The
  /// plan and the identity must outlive this object.
  void add(std::size_t index, const ReadPlan& plan, const PartitionIdentity& identity, Offset from,
           std::span<const Extent> extents);
  bool empty() const { return entries_.empty(); }
  void load(const SweepPlan& sweep);
  /// Whether any entry had to come from the disk.
  bool has_missed() const { return has_missed_; }
  /// Whether take() has all the batches of this read.
  bool has(std::size_t index) const { return index < reads_.size() && reads_[index].is_good; }
  ReadBatches take(std::size_t index) { return std::move(reads_[index].result); }
  /// Of the entries that were loaded.
  std::uint64_t loaded_bytes() const { return loaded_bytes_; }

 private:
  struct Read {
    const PartitionIdentity* identity = nullptr;
    std::uint64_t key = 0;  // in VerifiedRanges, which count its offsets
    Offset next = {};
    ReadBatches result = {};
    bool is_good = false;

    // Of the file that it has reached.
    MappedFile* file = nullptr;
    Offset first = {};
    Offset verified_end = {};
  };
  struct Entry {
    Extent extent;
    Read* read = nullptr;
  };

  void load_from_one_file(std::span<const Entry> entries, bool is_sequential);
  bool verify(Read& read, const Extent& extent, ByteView entry) const;

  const Log log_;
  OpenFiles& files_;
  const std::size_t count_;
  MappingCache* mappings_ = nullptr;
  protocol::RecycledVector<Read> reads_;  // empty until a read is accepted
  protocol::RecycledVector<Entry> entries_;
  std::size_t offered_bytes_ = 0;
  std::uint64_t loaded_bytes_ = 0;
  bool has_missed_ = false;
};

}  // namespace braid::storage

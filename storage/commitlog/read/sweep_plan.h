#pragma once

#include <cstddef>
#include <cstdint>
#include <span>

#include "protocol/base/recycled_memory.h"
#include "storage/commitlog/format/log_geometry.h"
#include "storage/log_store.h"

/// Plans a sweep: the one forward pass over the shared log that serves all partitions of a read. These functions are
/// pure, so they know nothing of the page cache.
namespace braid::storage {

/// Part of the log: [begin, end).
struct Stretch {
  LogPosition begin;
  LogPosition end;

  std::int64_t bytes() const { return end.value - begin.value; }
  bool operator==(const Stretch&) const = default;
};

/// How much of a stretch of the log a reader wants.
enum class Density : std::uint8_t {
  kSparse,      // a disk operation for each entry is cheapest
  kDense,       // reading through the gaps is cheapest
  kContiguous,  // at least half of it, so the kernel's read-ahead wastes little
};

/// Entries that are wanted, and the stretch from the first to the last.
struct Demand {
  Stretch span = {};
  std::int64_t bytes = 0;
  std::int64_t cost_bytes = 0;  // each entry counts at least as one disk operation

  void add(const Extent& entry);
  Density density() const;
};

/// One partition of a sweep.
struct SweepPart {
  std::span<const Extent> extents;  // at rising positions
  std::size_t count = 0;            // the leading extents that its request admits; the others may be read ahead
  bool limited = false;             // a byte limit has left extents out
  LogPosition window_end{INT64_MAX};
};

/// Applies the limits of a request to the extents of its partition, and charges the budget.
SweepPart admit(std::span<const Extent> extents, const ReadRequest& request, ReadBudget& budget);

struct SweepPlan {
  /// The entries in one log file.
  struct Load {
    Demand demand;
    bool is_sequential = false;  // the kernel's read-ahead serves it; otherwise the loader requests each entry first
  };

  LogPosition end{INT64_MAX};                    // where the partitions end together, if they do
  protocol::RecycledVector<std::size_t> counts;  // how many extents of each part are read
  protocol::RecycledVector<Load> loads;          // in position order, without the entries in the tail
  Demand demand;                                 // of all loads
  bool has_window = false;
  protocol::RecycledVector<Stretch> ahead;  // what the next sweep will probably need, in position order

  /// Of the load that has this entry. False if there is none.
  bool is_sequential(LogPosition entry) const;
};

/// The budget only says how the partitions end together. Entries from `tail_begin` on are in memory.
SweepPlan plan_sweep(std::span<const SweepPart> parts, const ReadBudget& budget, const LogGeometry& geometry,
                     LogPosition tail_begin);

}  // namespace braid::storage

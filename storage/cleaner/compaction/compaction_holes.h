#pragma once

#include <optional>
#include <set>

#include "storage/cleaner/job/store_access.h"

namespace braid::storage {

/// The relocated segments of one partition that compaction cannot read. It leaves them as they are, so that the files
/// can still be restored, and compacts the others.
class CompactionHoles {
 public:
  /// The offsets that reads look for in one such segment.
  struct Hole {
    Offset begin;
    Offset end;
    Offset damaged;  // a read from here fails
  };

  void note(Offset damaged) { damaged_.insert(damaged); }
  bool empty() const { return damaged_.empty(); }
  /// Adds the segments that are missing or too short, and forgets damage that has been repaired or deleted.
  Result<void> review(StoreAccess& access, const SurveyedPartition& partition);
  /// The first one that ends after `position`.
  std::optional<Hole> find_next(const RelocationEntry& entry, Offset position) const;

 private:
  std::set<Offset> damaged_;  // about one for each segment, because a pass reads no further in it
};

}  // namespace braid::storage

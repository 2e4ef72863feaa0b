#pragma once

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "storage/cleaner/survey/survey.h"
#include "storage/relocation/relocated_writer.h"

namespace braid::storage {

/// Knows when the deleted batches at the front of a segment must have left the disk: segment.ms after the first of them
/// was deleted. It covers relocated segments and those of the partition layout. It does no I/O and has no clock.
///
/// The time of a deletion is not stored. For one that precedes the first update(), it assumes the time at which the
/// segment's first batch expired or, if that has not happened, was written.
class SegmentDeadlines {
 public:
  struct Deadline {
    std::size_t partition = 0;  // index into the survey
    Span span = {};             // its dead_bytes are above zero, or not measured yet
    std::int64_t at_ms = 0;
  };

  /// Notes the deletions since the last call, and returns the deadlines of all segments that have some.
  /// No deadline waits for a measurement, which takes minutes after deletions in thousands of partitions.
  std::vector<Deadline> update(const Survey& survey, std::int64_t now_ms, std::int64_t check_interval_ms);
  /// The segment of this span has been replaced by a copy of the records that were live at `copied_ms`.
  void note_shrinking(PartitionId partition, const Span& span, std::int64_t copied_ms);
  /// Moves the noted times that a setback has put into the future.
  void clock_jumped(std::int64_t from_ms, std::int64_t to_ms);

 private:
  using Key = std::pair<PartitionId, bool>;  // and whether the segment is relocated
  struct Deletion {
    std::int64_t first_timestamp = 0;  // tells the segment from its successor
    std::int64_t seen_ms = 0;
    bool is_inherited = false;  // from before the first update()
  };
  static Key key_of(PartitionId partition, const Span& span) {
    return {partition, span.place == Span::Place::kRelocated};
  }

  std::map<Key, Deletion> deletions_;
  /// Records that retention had to hold back expired long before they are deleted. They must not cause a copy in every
  /// check, so the next deadline is at least erasure_ms() after the last copy.
  std::map<Key, std::int64_t> copied_ms_;
  bool has_begun_ = false;
};

/// What the segments of a directory depend on besides their topic's settings.
struct SegmentBudget {
  std::int64_t check_interval_ms = 0;
  std::int64_t partitions = 0;

  /// For the segments that replace a partly deleted one: short enough for retention to delete them whole in time.
  SegmentRolling for_shrinking(const CleaningPolicy& policy) const;
  /// The same for newly relocated records, unless the partition would need too many such segments.
  SegmentRolling for_relocation(const CleaningPolicy& policy) const;
};

}  // namespace braid::storage

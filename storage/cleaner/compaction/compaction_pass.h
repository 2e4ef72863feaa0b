#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "storage/cleaner/compaction/compaction_holes.h"
#include "storage/cleaner/job/segment_replacement.h"
#include "storage/cleaner/job/store_access.h"
#include "storage/compaction/compactor.h"

namespace braid::storage {

/// One pass of compaction over one partition, in steps. It collects the keys of the dirty records and then replaces the
/// log one range at a time, oldest first:
///
///     log start        range begin      position                   end
///         | replaced       | being copied  | not yet filtered         |
///
/// A range consists of whole relocated segments, of batches beyond the boundary, or of both. One catalog entry replaces
/// it, so a crash leaves each range old or new, and a tombstone is never removed before the values that precede it.
/// No range includes a hole. A pass that finds a new one fails, and the next pass leaves it out.
///
/// Between steps, the log start may move, and relocation may extend the segments unless moves_boundary().
class CompactionPass {
 public:
  struct Options {
    Offset begin = {};  // of the dirty records
    Offset end = {};    // of the cleanable records
    std::size_t key_bytes_max = 0;
    std::int64_t sharers = 1;  // the compacted partitions with records in shared files
  };
  /// The references must outlive the result. The caller refreshes `partition` before this call and before each step,
  /// and has called SegmentCommits::prepare() since the survey.
  static Result<std::unique_ptr<CompactionPass>> begin(StoreAccess& access, SurveyedPartition& partition,
                                                       CompactionHoles& holes, const Options& options);

  /// Continues until the cleaner's step ends or a range has been replaced. Returns kDone when the pass is complete.
  /// The last range of the partition's last pass is left in `commits`, and all others are committed at once.
  /// After an error the pass must be discarded; the ranges that it has replaced remain.
  Result<Work> step(std::int64_t now_ms, SegmentCommits& commits);
  bool moves_boundary() const { return has_keys_ && position_ >= partition_.entry.boundary; }
  /// Once the pass is complete: Options::begin for the next one.
  Offset next_begin() const { return compactor_.held_tombstone().value_or(compactor_.scanned_end()); }

 private:
  /// Its members refer to each other, so it is never moved.
  struct Range {
    Range(StoreAccess& access, const SurveyedPartition& partition, Offset from);

    const Offset begin;
    const std::vector<Span> spans;
    SegmentReplacement segments;
    CutTracker tracker;
    std::int64_t read_bytes = 0;
  };
  struct Replacement;

  CompactionPass(StoreAccess& access, SurveyedPartition& partition, CompactionHoles& holes, const Options& options,
                 Compactor::Options rules);

  /// Scans from position_ on. Fails if it finds a new hole.
  Result<void> scan(Offset end, const StoreAccess::Visitor& visit);
  /// Moves position_ past the holes that begin there, until it has reached `end`.
  Result<void> skip_holes(Offset end);
  void report_hole(const CompactionHoles::Hole& hole);
  Result<void> collect_keys();
  /// How many bytes the range may write. 0: it has to wait for disk space.
  Result<std::int64_t> claim_space();
  Result<void> wait_for_space();
  /// Returns kDone if the range ends with this batch.
  Result<Work> copy(const protocol::RecordBatch& batch, std::int64_t written_bytes_max);
  Result<void> replace_range(SegmentCommits& commits);

  StoreAccess& access_;
  SurveyedPartition& partition_;
  CompactionHoles& holes_;
  const Options options_;
  const bool removes_aborted_;
  Compactor compactor_;
  bool has_keys_ = false;
  Offset position_;
  std::unique_ptr<Range> range_;
  std::optional<std::int64_t>
      spared_bytes_;  // the free space left to others, set once the disk has been short of space
  std::int64_t waited_ms_ = 0;
};

}  // namespace braid::storage

#include "storage/cleaner/compaction/compaction_pass.h"

#include <algorithm>
#include <cerrno>
#include <iterator>
#include <string>
#include <utility>

#include "storage/cleaner/compaction/compaction_scan.h"
#include "storage/cleaner/limits.h"
#include "storage/errors.h"

namespace braid::storage {
namespace {

Offset end_of_segment(const RelocatedSegment& segment) { return segment.info.end; }

}  // namespace

CompactionPass::Range::Range(StoreAccess& access, const SurveyedPartition& partition, Offset from)
    : begin(from), spans(partition.spans), segments(access, partition), tracker(spans, from) {}

/// A finished range that waits for its commit. It may outlive the pass.
struct CompactionPass::Replacement {
  SurveyedPartition partition;
  std::unique_ptr<Range> range;
  Offset end;
  Offset clean_end;
  std::optional<std::int64_t> horizon_ms;
  bool ends_pass = false;
  bool is_recorded = false;

  /// On the lane.
  Result<LogPosition> record(StoreAccess& access) {
    if (!access.is_current(partition)) return make_error_code(StorageErrc::stale_read);
    RelocationEntry changed = access.store().table().entry(partition.id);
    range->segments.apply(changed, range->begin, end);
    CompactionProgress& progress = changed.compaction;
    progress.clean_end = std::max(progress.clean_end, clean_end);
    // Until the pass is complete, the old horizon stands for the ranges that it has not reached.
    if (ends_pass) progress.horizon_ms.reset();
    if (horizon_ms) progress.horizon_ms = std::min(progress.horizon_ms.value_or(*horizon_ms), *horizon_ms);

    access.host().keep_producers(changed.key, progress.clean_end);
    TRY(const LogPosition position,
        access.store().commit(partition.id, std::move(changed), range->tracker.cut().dead_bytes));
    access.counters().compaction_written_bytes += range->segments.writer().written_bytes();
    access.counters().compactions += ends_pass ? 1 : 0;
    is_recorded = true;
    return position;
  }
};

CompactionPass::CompactionPass(StoreAccess& access, SurveyedPartition& partition, CompactionHoles& holes,
                               const Options& options, Compactor::Options rules)
    : access_(access),
      partition_(partition),
      holes_(holes),
      options_(options),
      removes_aborted_(!rules.constraints.aborted.empty()),
      compactor_(std::move(rules)),
      position_(options.begin) {}

Result<std::unique_ptr<CompactionPass>> CompactionPass::begin(StoreAccess& access, SurveyedPartition& partition,
                                                              CompactionHoles& holes, const Options& options) {
  TRY_DO(holes.review(access, partition));
  Compactor::Options rules{.dirty_begin = options.begin, .key_bytes_max = options.key_bytes_max};
  // A replay after a restart can list aborted transactions of the clean part again. This pass drops them too.
  const auto load = [&] {
    rules.constraints = access.host().constraints(partition.entry.key, partition.entry.start, options.end);
  };
  TRY_DO(access.host().on_lane(load));
  return std::unique_ptr<CompactionPass>(new CompactionPass(access, partition, holes, options, std::move(rules)));
}

Result<Work> CompactionPass::step(std::int64_t now_ms, SegmentCommits& commits) {
  if (position_ < partition_.entry.start) {
    position_ = partition_.entry.start;
    range_.reset();  // all that it has copied is deleted
  }
  if (!has_keys_) {
    TRY_DO(collect_keys());
    if (!has_keys_ || access_.step_is_over()) return Work::kRemains;
  }
  if (!range_ && position_ >= compactor_.scanned_end()) return Work::kDone;
  if (!range_) TRY_DO(skip_holes(compactor_.scanned_end()));
  if (!range_ && position_ >= compactor_.scanned_end()) {  // an empty range records that the pass is complete
    range_ = std::make_unique<Range>(access_, partition_, position_);
    TRY_DO(replace_range(commits));
    return Work::kDone;
  }

  TRY(const std::int64_t written_bytes_max, claim_space());
  if (written_bytes_max == 0) {
    TRY_DO(wait_for_space());
    return Work::kRemains;
  }
  if (!range_) range_ = std::make_unique<Range>(access_, partition_, position_);
  compactor_.set_time(now_ms, partition_.new_horizon_ms(now_ms),
                      [this](std::int64_t horizon_ms) { return partition_.horizon_due_ms(horizon_ms); });
  Work range_work = Work::kRemains;
  const auto copy_batch = [&](const protocol::RecordBatch& batch) -> Result<ScanStep> {
    TRY(range_work, copy(batch, written_bytes_max));
    return continue_if(range_work == Work::kRemains && !access_.step_is_over());
  };
  TRY_DO(scan(std::max(compactor_.scanned_end(), partition_.entry.boundary), copy_batch));
  if (range_work == Work::kRemains) return Work::kRemains;
  TRY_DO(replace_range(commits));
  return done_if(position_ >= compactor_.scanned_end());
}

Result<void> CompactionPass::scan(Offset end, const StoreAccess::Visitor& visit) {
  TRY(const std::optional<Offset> damaged, scan_for_compaction(access_, partition_, position_, end, visit));
  if (!damaged) return protocol::ok();
  holes_.note(*damaged);
  return make_error_code(StorageErrc::corrupt);
}

Result<void> CompactionPass::skip_holes(Offset end) {
  while (position_ < end) {
    const std::optional<CompactionHoles::Hole> hole = holes_.find_next(partition_.entry, position_);
    if (!hole || hole->begin > position_) break;
    // Readers take all records below the clean end for committed ones.
    if (compactor_.may_have_aborted(std::max(hole->begin, partition_.dirty_begin()), hole->end))
      return report_blocked_compaction(access_, partition_, hole->damaged);
    position_ = hole->end;
    if (has_keys_) {
      if (!compactor_.has_skipped()) report_hole(*hole);
      compactor_.skip_filtering();
    } else {
      compactor_.skip_scanning(std::min(position_, end));
    }
  }
  return protocol::ok();
}

void CompactionPass::report_hole(const CompactionHoles::Hole& hole) {
  const std::optional<FilePosition> damage = access_.store().find_damage(partition_.id, hole.damaged);
  ++access_.counters().errors;
  access_.host().report(CleanerHost::Severity::kError,
                        "compaction of " + partition_.name() + " leaves out offsets " +
                            std::to_string(hole.begin.value) + " to " + std::to_string(hole.end.value - 1) +
                            " and keeps the tombstones after them, because " +
                            (damage ? damage->path : std::string("their segment")) + " is missing or damaged");
}

Result<void> CompactionPass::collect_keys() {
  const auto collect = [&](const protocol::RecordBatch& batch) -> Result<ScanStep> {
    access_.spend(batch.bytes().size());
    TRY_DO(compactor_.scan(batch));
    position_ = Offset{batch.next_offset()};
    return continue_if(!compactor_.is_full() && !access_.step_is_over());
  };
  TRY_DO(skip_holes(options_.end));
  const std::optional<CompactionHoles::Hole> hole = holes_.find_next(partition_.entry, position_);
  TRY_DO(scan(hole ? std::min(hole->begin, options_.end) : options_.end, collect));
  has_keys_ = compactor_.is_full() || position_ >= options_.end;
  if (has_keys_) position_ = partition_.entry.start;
  return protocol::ok();
}

// Replacing segments frees their space at once. A shared file is freed only when all partitions have left it, so on a
// full disk each of them gets a share of what is left, and all advance together.
Result<std::int64_t> CompactionPass::claim_space() {
  const std::int64_t range_bytes = access_.range_bytes();
  const std::int64_t available_bytes = access_.disk_pressure().available_bytes;
  const bool is_short = available_bytes < range_bytes + kRelocationSlackBytes;
  if (!is_short && !spared_bytes_) return range_bytes;
  LayoutSpace& layout = access_.store().layout();
  std::int64_t free_bytes = available_bytes;
  TRY_DO(access_.host().on_lane([&] { free_bytes += layout.reserve_bytes(); }));
  if (!spared_bytes_)
    spared_bytes_ = std::max(free_bytes - free_bytes / (2 * options_.sharers), kCompactionSparedBytesMin);
  const std::int64_t share_bytes = free_bytes - *spared_bytes_;
  if (share_bytes <= 0 && !range_ && moves_boundary()) return 0;
  if (is_short) TRY_DO(layout.release_reserve());
  return std::clamp<std::int64_t>(share_bytes + (range_ ? range_->segments.writer().written_bytes() : 0), 1,
                                  range_bytes);
}

Result<void> CompactionPass::wait_for_space() {
  if (waited_ms_ >= kCompactionSpaceWaitMs / options_.sharers) return file_error(ENOSPC);
  waited_ms_ += kCleanerTickMsMin;
  return access_.host().pause(kCleanerTickMsMin);
}

Result<Work> CompactionPass::copy(const protocol::RecordBatch& batch, std::int64_t written_bytes_max) {
  const RelocationEntry& entry = partition_.entry;
  RelocatedWriter& writer = range_->segments.writer();
  position_ = Offset{batch.next_offset()};
  range_->read_bytes += std::ssize(batch.bytes());
  // A range that ends here would set the boundary, which has to be the end of a batch that remains.
  const bool sets_boundary = position_ >= entry.boundary;
  const bool ends_pass = position_ >= compactor_.scanned_end();
  const bool frees_enough =
      range_->read_bytes - writer.written_bytes() >= kRemovedRangesPerCommit * access_.range_bytes();

  TRY(const ByteView remains, compactor_.filter(batch, ends_pass || (frees_enough && sets_boundary)));
  if (!remains.empty()) TRY_DO(writer.append(remains));
  range_->tracker.pass(batch);
  access_.spend(batch.bytes().size() + remains.size());

  if (sets_boundary && remains.empty()) return Work::kRemains;
  const bool is_full = writer.written_bytes() + std::ssize(remains) > written_bytes_max;  // for another such batch
  if (position_ > entry.boundary) return done_if(ends_pass || frees_enough || is_full);
  if (const auto hole = holes_.find_next(entry, position_); hole && hole->begin == position_) return Work::kDone;
  // The next segment can add up to a whole range.
  return done_if((ends_pass || frees_enough || 2 * writer.written_bytes() >= written_bytes_max) &&
                 std::ranges::binary_search(entry.segments, position_, {}, end_of_segment));
}

Result<void> CompactionPass::replace_range(SegmentCommits& commits) {
  const bool ends_pass = position_ >= compactor_.scanned_end();
  const Offset clean_end = std::min(position_, compactor_.scanned_end());
  const auto replacement = std::make_shared<Replacement>(
      Replacement{partition_, std::move(range_), position_, clean_end, compactor_.next_horizon_ms(), ends_pass});
  std::function<void()> prune_aborted;
  if (removes_aborted_)
    prune_aborted = [&host = access_.host(), key = partition_.entry.key, clean_end] { host.compacted(key, clean_end); };
  TRY_DO(replacement->range->segments.finish(
      commits, [&access = access_, replacement] { return replacement->record(access); }, std::move(prune_aborted)));
  waited_ms_ = 0;
  if (ends_pass && compactor_.oversized_batches() > 0)
    access_.host().report(CleanerHost::Severity::kWarning,
                          "compaction of " + partition_.name() + " kept " +
                              std::to_string(compactor_.oversized_batches()) +
                              " batches that are too large to decompress, and the tombstones after them");
  if (ends_pass && next_begin() >= options_.end) return protocol::ok();

  // A later range may remove a tombstone, which requires that this one has removed the values before it.
  TRY_DO(commits.commit());
  return replacement->is_recorded ? access_.refresh_if_current(partition_) : make_error_code(StorageErrc::stale_read);
}

}  // namespace braid::storage

// The moves and rolls that free disk space.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <utility>
#include <vector>

#include "storage/cleaner/limits.h"
#include "storage/cleaner/plan/planner_rules.h"
#include "storage/commitlog/format/log_geometry.h"

namespace braid::storage {
namespace {

using Reason = PlannerMemory::Verdict::Reason;

/// On a full disk, a file is rewritten if deleted records take one part in this many.
constexpr std::int64_t kFullDiskBytesPerDeadByte = 16;
/// On a full disk, relocation does not wait longer than this for records to expire.
constexpr std::int64_t kFullDiskExpiryWaitMs = 10'000;
/// Entry headers count as dead bytes once less than one part in this many of the disk is free.
constexpr std::int64_t kDiskBytesPerFreeByteWithHeaders = 10;
/// A part of a file leaves this much of the reserve for the catalog, the trims and a checkpoint.
constexpr std::int64_t kSplitSlackBytes = std::int64_t{1} << 20;
/// A file that was rolled by time on a quiet broker may consist mostly of its superblock and padding.
constexpr std::int64_t kSparseFileDeadBytesMin = std::int64_t{32} << 10;
/// Freeing a file takes two rewrites and their replication. If it outlasts this many, something else keeps it, such as
/// a partition that is moving to another directory, and further rewrites are this far apart.
constexpr int kSpaceRewritesBeforePause = 8;
constexpr std::int64_t kSpaceRewritePauseMs = 30'000;

/// A file ends where the next entry did not fit. That gap is no reason to rewrite a disk where nothing was deleted.
std::int64_t live_bytes_max_when_full(const FileUse& use) {
  return use.file.bytes - std::max(use.file.bytes / kFullDiskBytesPerDeadByte, use.entry_bytes + kSuperblockBytes);
}

/// In the partition layout: the few records that retention cannot delete yet, at the end of an otherwise dead segment.
/// On a full disk, the rest of any segment that begins with enough deleted records.
Boundaries find_segment_pins(const DirectoryState& state, DiskLevel level) {
  const bool is_full = level == DiskLevel::kFull;
  Boundaries pins;
  std::int64_t room_bytes = state.disk.available_bytes;
  for (std::size_t index = 0; index < state.survey.size(); ++index) {
    const SurveyedPartition& partition = state.survey[index];
    if (partition.internal || partition.spans.empty() || partition.is_in_shared_files()) continue;
    const Span& first = partition.spans.front();
    if (first.place == Span::Place::kRelocated || (first.begin < partition.stable_end && !is_full)) continue;
    const std::int64_t dead_bytes_min = is_full ? std::max(kUrgentRollBytesMin, first.bytes / kFullDiskBytesPerDeadByte)
                                                : std::max(kIdleRollBytesMin, kDeadBytesPerLiveByte * first.bytes);
    const std::int64_t needed_bytes = first.bytes + kRelocationBytesPerPartition;
    if (first.dead_bytes.value_or(0) < dead_bytes_min || needed_bytes > room_bytes) continue;
    room_bytes -= needed_bytes;
    pins[index] = first.end;
  }
  return pins;
}

/// Chooses the mostly dead CommitLog files to empty, oldest first.
class SparseFiles {
 public:
  SparseFiles(const DirectoryState& state, Plan& plan)
      : state_(state),
        plan_(plan),
        is_full_(plan.level == DiskLevel::kFull),
        room_bytes_(state.disk.available_bytes + state.disk.reserve_bytes) {}

  Boundaries choose() && {
    std::int64_t internal_bytes = 0;
    std::int64_t internally_pinned_bytes = 0;
    std::optional<LogPosition> oldest_pinned;
    for (const FileUse& use : state_.files) {
      internal_bytes += use.internal_bytes;
      if (!is_sparse(use)) continue;
      if (use.user_bytes == 0 && use.internal_bytes > 0) {
        internally_pinned_bytes += use.file.bytes;
        if (!oldest_pinned) oldest_pinned = use.file.position;
      }
      if (use.user_bytes > 0 && planned_bytes_ <= kRelocatedBytesPerRound) consider(use);
    }
    for (const FileUse* const use : costly_) request_file(*use, plan_);
    if (planned_.empty() && has_new_costly_file_) consider_costly_files_together();
    plan_.needs_reserve = !planned_.empty() &&
                          needed_bytes(planned_bytes_, planned_) + kRelocationSlackBytes > state_.disk.available_bytes;
    plan_.memory.split_file = split_file_;
    if (planned_.empty() && split_file_) plan_part_of_file();
    if (oldest_pinned && internal_bytes < paying_bytes(internally_pinned_bytes)) rewrite_to_free(*oldest_pinned);
    if (state_.files.back().file.active && should_roll(state_.files.back())) plan_.rolls = true;
    plan_.memory.space_verdicts = std::move(verdicts_);
    return std::move(planned_);
  }

 private:
  bool is_eager() const { return state_.disk.eager; }

  void rewrite_to_free(LogPosition file) {
    PlannerMemory::SpaceRewrites& rewrites = plan_.memory.space_rewrites;
    if (rewrites.file != file) rewrites = {.file = file};
    const std::int64_t remaining_pause_ms = rewrites.at_ms + kSpaceRewritePauseMs - state_.uptime_ms;
    if (rewrites.count == kSpaceRewritesBeforePause && remaining_pause_ms > 0 && !plan_.memory.refused_at_ms) {
      plan_.next_plan_ms = std::min(plan_.next_plan_ms, state_.now_ms + remaining_pause_ms);
      return;
    }
    rewrites.count = std::min(rewrites.count + 1, kSpaceRewritesBeforePause);
    rewrites.at_ms = state_.uptime_ms;
    plan_.rewrites_internal_topics = true;
  }

  /// A partition's first segment also takes a directory, and blocks for both indexes.
  std::int64_t needed_bytes(std::int64_t moved_bytes, const Boundaries& moved) const {
    const auto is_new = [this](const auto& each) { return state_.survey[each.first].entry.segments.empty(); };
    return space_for(moved_bytes, moved) + std::ranges::count_if(moved, is_new) * kRelocationBytesPerPartition;
  }

  /// Punching is a last resort, so a file is split only while the disk lacks the space to accept records again.
  bool may_split(const FileUse& use) const {
    return is_full_ && state_.punches_holes && !split_file_ &&
           (room_bytes_ < state_.resuming_bytes || plan_.memory.split_file == use.file.position);
  }

  /// Once records are accepted again, half of the free space is left to the producers.
  void plan_part_of_file() {
    const bool needs_reserve = state_.disk.available_bytes < state_.resuming_bytes;
    const std::int64_t room_bytes = needs_reserve ? room_bytes_ - kSplitSlackBytes : state_.disk.available_bytes / 2;
    const std::int64_t bytes = room_bytes - needed_bytes(0, split_pins_);
    if (bytes < kPunchedLogBytesMin) return;
    planned_ = std::move(split_pins_);
    plan_.moved_bytes_max = bytes;
    plan_.needs_reserve = needs_reserve;
  }

  /// A move pays if it is smaller than this.
  std::int64_t paying_bytes(std::int64_t freed_bytes) const {
    if (is_full_) return freed_bytes - freed_bytes / kFullDiskBytesPerDeadByte;
    return is_eager() ? freed_bytes / 4 * 3 : freed_bytes / 2;
  }

  /// Small batches take much more space in the CommitLog than in segments, where they have no entry headers. A size
  /// limit that would fit as segments is then never reached, so waiting for it does not help. The moves begin while
  /// there is still room for them, and leave most of that room to the producers.
  bool sheds_headers(const FileUse& use) const {
    const DiskPressure& disk = state_.disk;
    return (is_full_ || disk.available_bytes < disk.total_bytes / kDiskBytesPerFreeByteWithHeaders) &&
           use.framing_bytes > use.file.bytes / kFullDiskBytesPerDeadByte && planned_bytes_ <= disk.available_bytes / 4;
  }

  bool is_sparse(const FileUse& use) const {
    if (use.file.active) return false;
    if (sheds_headers(use) || (is_full_ && use.live_bytes() < live_bytes_max_when_full(use))) return true;
    if (use.user_bytes > 0 && use.file.bytes - use.live_bytes() < kSparseFileDeadBytesMin) return false;
    return use.live_bytes() < (is_eager() ? use.file.bytes / 4 * 3 : use.file.bytes / 2);
  }

  bool should_roll(const FileUse& active) const {
    const std::int64_t dead_bytes = active.file.bytes - active.live_bytes();
    if (dead_bytes >= std::max({kUrgentRollBytesMin, state_.disk.available_bytes / 2, active.file.bytes / 4}))
      return true;
    if (is_full_ && dead_bytes >= kUrgentRollBytesMin &&
        active.live_bytes() < std::min(live_bytes_max_when_full(active), room_bytes_))
      return true;
    return dead_bytes >=
           std::max({kIdleRollBytesMin, 8 * active.internal_bytes, kDeadBytesPerLiveByte * active.user_bytes});
  }

  /// "Soon" is within as long again as the file has existed. Where all topics have one retention, a file with expired
  /// records is older than that retention, so the rest always expires soon and nothing moves.
  bool expires_soon_by_time(const SurveyedPartition& partition, const Span& span, const SharedFile& file) const {
    const std::int64_t now_ms = state_.now_ms;
    const std::int64_t due_ms = expiry_ms(partition, span, now_ms);
    // A follower expects the leader to have deleted what expired before this time.
    const std::int64_t overdue_ms = now_ms - kClockSkewMs - 2 * std::min(state_.retention_interval_ms, INT64_MAX / 4);
    if (!partition.applies_retention && later_by(due_ms, partition.step().ms) < overdue_ms) return false;
    const std::int64_t file_age_ms = std::max<std::int64_t>(now_ms - file.created_ms, 0);
    return due_ms <= now_ms + std::min(file_age_ms, is_full_ ? kFullDiskExpiryWaitMs : INT64_MAX) + kCleanerTickMs;
  }

  /// The partition is still being written and has at least half of its limit from this span on. A size limit deletes
  /// records only while new ones arrive, which they cannot on a full disk.
  bool expires_soon_by_size(const SurveyedPartition& partition, const Span& span, const SharedFile& file) const {
    const DiskPressure& disk = state_.disk;
    const bool can_keep_writing =
        !is_full_ && (!is_eager() || (disk.reserve_bytes > 0 && disk.available_bytes >= file.bytes));
    const LogPosition recent_file = state_.files.last(std::min<std::size_t>(state_.files.size(), 2))[0].file.position;
    const std::int64_t limit = partition.policy.retention_bytes;
    if (!can_keep_writing || limit < 0 || partition.spans.back().log_file < recent_file ||
        span.end > std::min(partition.stable_end, partition.retained_from))
      return false;
    return 2 * (partition.live_bytes() - bytes_below(partition, span)) >= limit;
  }

  static std::int64_t bytes_below(const SurveyedPartition& partition, const Span& span) {
    std::int64_t bytes = 0;
    for (auto earlier = partition.spans.begin(); earlier->end < span.end; ++earlier) bytes += earlier->bytes;
    return bytes;
  }

  /// The spans in the file that will not expire soon, or all of them.
  Boundaries find_lasting(const SharedFile& file, bool includes_expiring = false) {
    return find_pins(state_.survey, file.position, plan_, [&](const SurveyedPartition& partition, const Span& span) {
      return !includes_expiring &&
             (expires_soon_by_time(partition, span, file) || expires_soon_by_size(partition, span, file));
    });
  }

  void consider(const FileUse& use) {
    const PlannerMemory::Verdict* const known = find_verdict(plan_.memory.space_verdicts, use, state_.now_ms);
    const bool sheds = sheds_headers(use);
    if (known != nullptr && !(sheds && known->reason == Reason::kExpires) &&
        (known->reason != Reason::kLacksSpace || (known->needed_bytes > room_bytes_ && !may_split(use)))) {
      verdicts_[use.file.position] = *known;
      if (known->reason == Reason::kCostsTooMuch) costly_.push_back(&use);
      return;
    }
    if (!request_file(use, plan_)) return;
    const auto judge = [&](Reason reason) -> PlannerMemory::Verdict& {
      return verdicts_[use.file.position] = make_verdict(reason, use, plan_.level, state_.now_ms);
    };
    const Boundaries pins = find_lasting(use.file, sheds);
    const std::int64_t bytes = bytes_to_move(state_.survey, pins, planned_, use.file.bytes);
    const bool pays =
        bytes < (sheds ? use.file.bytes - use.file.bytes / kFullDiskBytesPerDeadByte : paying_bytes(use.file.bytes));
    if (pins.empty()) {
      judge(Reason::kExpires);
    } else if (needed_bytes(planned_bytes_ + bytes, pins) > room_bytes_) {
      judge(Reason::kLacksSpace).needed_bytes = needed_bytes(bytes, pins);  // until other files have been freed
      if (pays && may_split(use) && pins.size() <= kSweptPartitionsMax) {   // only one sweep is in position order
        split_file_ = use.file.position;
        split_pins_ = pins;
      }
    } else if (pays) {
      planned_bytes_ += bytes;
      raise_boundaries(planned_, pins);
    } else {
      judge(Reason::kCostsTooMuch);
      costly_.push_back(&use);
      has_new_costly_file_ = true;
    }
  }

  /// A move that does not pay for one file may pay for several together.
  void consider_costly_files_together() {
    Boundaries pins;
    std::int64_t freed_bytes = 0;
    for (const FileUse* const use : costly_) {
      if (use->is_merged) continue;
      const Boundaries more = find_lasting(use->file);
      if (needed_bytes(bytes_to_move(state_.survey, more, {}, room_bytes_), more) > room_bytes_) break;
      raise_boundaries(pins, more);
      freed_bytes += use->file.bytes;
    }
    const std::int64_t bytes = bytes_to_move(state_.survey, pins, {}, freed_bytes);
    if (bytes >= paying_bytes(freed_bytes) || needed_bytes(bytes, pins) > room_bytes_) return;
    planned_ = std::move(pins);
    planned_bytes_ = bytes;
    for (const FileUse* const use : costly_) verdicts_.erase(use->file.position);
  }

  const DirectoryState& state_;
  Plan& plan_;
  const bool is_full_;
  const std::int64_t room_bytes_;
  Boundaries planned_;
  std::int64_t planned_bytes_ = 0;
  PlannerMemory::Verdicts verdicts_;
  std::vector<const FileUse*> costly_;
  bool has_new_costly_file_ = false;
  std::optional<LogPosition> split_file_;
  Boundaries split_pins_;
};

}  // namespace

Boundaries plan_for_space(const DirectoryState& state, Plan& plan) {
  return state.files.empty() ? find_segment_pins(state, plan.level) : SparseFiles(state, plan).choose();
}

/// Frees the files in thought, oldest first. Each needs room for its live records, and then adds its dead bytes to it.
std::int64_t estimate_shortfall(const DirectoryState& state) {
  std::int64_t room_bytes = state.disk.available_bytes + state.disk.reserve_bytes;
  for (const auto& [index, end] : find_segment_pins(state, DiskLevel::kFull))
    room_bytes += state.survey[index].spans.front().dead_bytes.value_or(0);
  std::int64_t deleted_bytes = 0;
  for (const FileUse& use : state.files) {
    if (room_bytes >= state.resuming_bytes) break;
    const std::int64_t movable_bytes = std::min(live_bytes_max_when_full(use), room_bytes - kRelocationSlackBytes);
    const std::int64_t kept_bytes = std::clamp<std::int64_t>(movable_bytes, 0, use.live_bytes());
    deleted_bytes += use.live_bytes() - kept_bytes;
    room_bytes += use.file.bytes - kept_bytes;
  }
  return deleted_bytes + std::max<std::int64_t>(state.resuming_bytes - room_bytes, 0);
}

}  // namespace braid::storage

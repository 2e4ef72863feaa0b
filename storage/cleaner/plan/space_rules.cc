// The moves, holes and rolls that free disk space.
#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "storage/cleaner/limits.h"
#include "storage/cleaner/plan/planner_rules.h"
#include "storage/cleaner/plan/prices.h"
#include "storage/commitlog/format/log_geometry.h"
#include "storage/env/io_admission.h"
#include "storage/space/volume_sizes.h"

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
constexpr std::int64_t kWastefulFileDeadBytesMin = std::int64_t{32} << 10;
/// Freeing a file takes two rewrites and their replication. If it outlasts this many, something else keeps it, such as
/// a coordinator that is still loading, and further rewrites are this far apart.
constexpr int kSpaceRewritesBeforePause = 8;
constexpr std::int64_t kSpaceRewritePauseMs = 30'000;
/// A consumer that has read a file keeps its mapping for some seconds, which is no reason for an expensive move.
constexpr std::int64_t kHeldFileWaitMs = 30'000;
constexpr std::int64_t kHeldFilePollMs = 2000;

bool has_many_duplicates(const FileUse& use) { return 4 * use.duplicate_disk_bytes() > use.file.disk_bytes(); }

/// A file ends where the next entry did not fit. That gap is no reason to rewrite a disk where nothing was deleted.
std::int64_t live_bytes_max_when_full(const FileUse& use) {
  return use.file.disk_bytes() -
         std::max(use.file.disk_bytes() / kFullDiskBytesPerDeadByte, use.entry_bytes + kSuperblockBytes);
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
    const std::int64_t needed_bytes = MoveCost{first.bytes, 1, 0}.space_bytes();
    if (first.dead_bytes.value_or(0) < dead_bytes_min || needed_bytes > room_bytes) continue;
    room_bytes -= needed_bytes;
    pins[index] = first.end;
  }
  return pins;
}

/// Chooses the CommitLog files that waste too much space, oldest first, and the cheaper way to get it back for each.
class WastefulFiles {
 public:
  WastefulFiles(const DirectoryState& state, const Boundaries& scattered, Plan& plan)
      : state_(state),
        scattered_(scattered),
        plan_(plan),
        is_full_(plan.level == DiskLevel::kFull),
        room_bytes_(state.disk.available_bytes + state.disk.reserve_bytes) {}

  Boundaries choose() && {
    for (const FileUse& use : state_.files) {
      if (must_punch(use)) {
        punch(use);
      } else if (use.user_bytes > 0 && is_wasteful(use) && cost_.bytes <= kRelocatedBytesPerRound) {
        consider(use);
      }
    }
    consider_costly_files_together();
    limit_sparse_files();
    for (const FileUse* const use : reviewed_) request_file(*use, plan_);
    // A reserve that has been released is restored while the moves run, from the space that they count on.
    const std::int64_t restored_bytes = state_.disk.reserve_bytes == 0 ? state_.resuming_bytes : 0;
    plan_.needs_reserve =
        !planned_.empty() && cost_.space_bytes() + kRelocationSlackBytes + restored_bytes > state_.disk.available_bytes;
    // The part that has just moved is punched before the next one moves.
    if (split_file_ || !is_punched(plan_.memory.split_file)) plan_.memory.split_file = split_file_;
    if (planned_.empty() && split_file_ && plan_.punched_files.empty()) plan_part_of_file();
    free_files_of_internal_topics();
    if (state_.files.back().file.active && should_roll(state_.files.back())) plan_.rolls = true;
    plan_.memory.space_verdicts = std::move(verdicts_);
    return std::move(planned_);
  }

 private:
  bool is_eager() const { return state_.disk.eager; }
  bool is_punched(std::optional<LogPosition> file) const {
    return file && std::ranges::binary_search(plan_.punched_files, *file);
  }
  void plan_again_in(std::int64_t delay_ms) {
    plan_.next_plan_ms = std::min(plan_.next_plan_ms, state_.now_ms + delay_ms);
  }

  /// A file counts with its holes here, because only a rewrite gets it off the disk.
  void free_files_of_internal_topics() {
    std::int64_t internal_bytes = 0;
    std::int64_t pinned_bytes = 0;
    std::optional<LogPosition> oldest;
    for (const FileUse& use : state_.files) {
      internal_bytes += use.internal_bytes - use.immovable_bytes;
      const bool is_freed_by_rewrite = use.user_bytes == 0 && use.immovable_bytes == 0 && use.internal_bytes > 0;
      if (!is_freed_by_rewrite || !(is_wasteful(use) || is_sparse(use))) continue;
      pinned_bytes += use.file.bytes;
      if (!oldest) oldest = use.file.position;
    }
    if (oldest && internal_bytes < paying_bytes(pinned_bytes, is_eager())) rewrite_to_free(*oldest, internal_bytes);
  }

  /// A rewrite and the snapshot that frees a file can fill and pin the next file. So an idle broker rewrites only for
  /// the files that existed when it became idle.
  void rewrite_to_free(LogPosition file, std::int64_t internal_bytes) {
    PlannerMemory::SpaceRewrites& rewrites = plan_.memory.space_rewrites;
    const bool has_traffic = state_.appended.all >= rewrites.traffic_bytes || plan_.memory.refused_at_ms;
    if (has_traffic) rewrites.last_file = state_.files.back().file.position;
    if (file > rewrites.last_file) return;
    if (std::exchange(rewrites.file, file) != file) rewrites.count = 0;
    const std::int64_t remaining_pause_ms = rewrites.at_ms + kSpaceRewritePauseMs - state_.uptime_ms;
    if (rewrites.count == kSpaceRewritesBeforePause && remaining_pause_ms > 0 && !plan_.memory.refused_at_ms)
      return plan_again_in(remaining_pause_ms);
    rewrites.count = std::min(rewrites.count + 1, kSpaceRewritesBeforePause);
    rewrites.at_ms = state_.uptime_ms;
    rewrites.traffic_bytes = state_.appended.all + 2 * internal_bytes;
    plan_.rewrites_internal_topics = true;
  }

  void punch(const FileUse& use) {
    if (use.file.active) {
      plan_.rolls = true;
    } else {
      plan_.punched_files.push_back(use.file.position);
    }
  }

  /// A file that is too large for its volume, or is being emptied in parts, cannot wait until much of it is dead.
  bool must_punch(const FileUse& use) const {
    const bool is_split = use.file.position == plan_.memory.split_file;
    if (!is_split && !VolumeSizes(state_.disk.total_bytes).is_oversized(use.file.disk_bytes())) return false;
    const std::int64_t bytes_min = state_.has_refused || is_split ? 0
                                                                  : std::max(state_.disk.available_bytes / 2,
                                                                             use.file.bytes / kPunchesPerLogFileMax);
    return state_.punches_holes && use.live_bytes() > 0 &&
           use.unpunched_bytes() >= std::max(bytes_min, kPunchedLogBytesMin);
  }

  /// Where holes may free nothing, they are the last resort of a full disk.
  bool may_punch(const FileUse& use) const {
    const std::int64_t bytes_min = use.file.disk_bytes() / (is_full_ ? kPunchesPerLogFileMax : 4);
    return state_.punches_holes && (is_full_ || !state_.disk.has_inexact_blocks) &&
           use.unpunched_bytes() >= std::max(bytes_min, kPunchedLogBytesMin);
  }

  /// A file is split only while the disk lacks the space to accept records again.
  bool may_split(const FileUse& use) const {
    return is_full_ && state_.punches_holes && !split_file_ &&
           (room_bytes_ < state_.resuming_bytes || plan_.memory.split_file == use.file.position);
  }

  /// Once records are accepted again, half of the free space is left to the producers.
  void plan_part_of_file() {
    const bool needs_reserve = state_.disk.available_bytes < state_.resuming_bytes;
    const std::int64_t room_bytes = needs_reserve ? room_bytes_ - kSplitSlackBytes : state_.disk.available_bytes / 2;
    const std::int64_t bytes = room_bytes - split_overhead_bytes_;
    if (bytes < kPunchedLogBytesMin) return;
    planned_ = std::move(split_pins_);
    plan_.moved_bytes_max = bytes;
    plan_.needs_reserve = needs_reserve;
  }

  /// A move pays if it takes less space than this.
  std::int64_t paying_bytes(std::int64_t freed_bytes, bool is_quarter_enough) const {
    if (is_full_) return freed_bytes - freed_bytes / kFullDiskBytesPerDeadByte;
    return is_quarter_enough ? freed_bytes / 4 * 3 : freed_bytes / 2;
  }
  /// Whether it is enough that a quarter of the file is dead, instead of half.
  bool is_quarter_enough(const FileUse& use) const {
    return is_eager() || has_many_duplicates(use) || use.file.hole_bytes > 0;
  }
  std::int64_t paying_bytes(const FileUse& use) const {
    const std::int64_t bytes = use.file.disk_bytes();
    return sheds_headers(use) ? bytes - bytes / kFullDiskBytesPerDeadByte : paying_bytes(bytes, is_quarter_enough(use));
  }
  /// On an ample disk, the files must also be worth the operations for their partitions.
  bool is_worth_operations(const MoveCost& cost, std::int64_t freed_bytes, std::int64_t files) const {
    return plan_.level != DiskLevel::kAmple ||
           cost.partition_operations() <= freed_bytes / kIoOperationBytes + files * kOperationsPerKeptFile;
  }

  /// Small batches take much more space in the CommitLog than in segments, where they have no entry headers. A size
  /// limit that would fit as segments is then never reached, so waiting for it does not help. The moves begin while
  /// there is still room for them, and leave most of that room to the producers.
  bool sheds_headers(const FileUse& use) const {
    const DiskPressure& disk = state_.disk;
    return (is_full_ || disk.available_bytes < disk.total_bytes / kDiskBytesPerFreeByteWithHeaders) &&
           use.framing_bytes > use.file.disk_bytes() / kFullDiskBytesPerDeadByte &&
           cost_.bytes <= disk.available_bytes / 4;
  }

  bool is_wasteful(const FileUse& use) const {
    if (use.file.active) return false;
    if (sheds_headers(use) || (is_full_ && use.live_bytes() < live_bytes_max_when_full(use))) return true;
    if (use.user_bytes > 0 && use.dead_bytes() < kWastefulFileDeadBytesMin) return false;
    return use.dead_bytes() > use.file.disk_bytes() / (is_quarter_enough(use) ? 4 : 2);
  }
  static bool is_sparse(const FileUse& use) { return use.file.disk_bytes() < use.file.bytes / 4; }

  bool should_roll(const FileUse& active) const {
    const std::int64_t dead_bytes = active.file.bytes - active.live_bytes();
    if (dead_bytes >= std::max({kUrgentRollBytesMin, state_.disk.available_bytes / 2, active.file.bytes / 4}))
      return true;
    if (is_full_ && dead_bytes >= kUrgentRollBytesMin &&
        active.live_bytes() < std::min(live_bytes_max_when_full(active), room_bytes_))
      return true;
    if (dead_bytes < std::max(kIdleRollBytesMin, 8 * active.internal_bytes)) return false;
    // Holes spare quiet partitions the move, so their records count much less.
    const bool may_get_holes = state_.punches_holes && !state_.disk.has_inexact_blocks &&
                               dead_bytes - active.duplicate_bytes >= kDeletedBytesPerQuietByte * active.user_bytes;
    const std::int64_t quiet_bytes = may_get_holes ? active.file.living.spans * kGrowingPartitionBytesMin : 0;
    return dead_bytes >= kDeadBytesPerLiveByte * (active.user_bytes - quiet_bytes);
  }

  /// "Soon" is within as long again as the file has existed. Where all topics have one retention, a file with expired
  /// records is older than that retention, so the rest always expires soon and nothing moves. Second copies do not
  /// expire any sooner than that rest, so their file waits only shortly.
  bool expires_soon_by_time(const SurveyedPartition& partition, const Span& span, const FileUse& use) const {
    const std::int64_t now_ms = state_.now_ms;
    const std::int64_t due_ms = expiry_ms(partition, span, now_ms);
    // A follower expects the leader to have deleted what expired before this time.
    const std::int64_t overdue_ms = now_ms - kClockSkewMs - 2 * std::min(state_.retention_interval_ms, INT64_MAX / 4);
    if (!partition.applies_retention && later_by(due_ms, partition.step().ms) < overdue_ms) return false;
    const std::int64_t wait_ms =
        has_many_duplicates(use) ? kExpiresShortlyMs : std::max<std::int64_t>(now_ms - use.file.created_ms, 0);
    return due_ms <= now_ms + std::min(wait_ms, is_full_ ? kFullDiskExpiryWaitMs : INT64_MAX) + kCleanerTickMs;
  }

  /// The partition is still being written and has at least half of its limit from this span on. A size limit deletes
  /// records only while new ones arrive, which they cannot on a full disk.
  bool expires_soon_by_size(const SurveyedPartition& partition, const Span& span, const FileUse& use) const {
    if (has_many_duplicates(use) && !expires_shortly(partition, span, state_.now_ms)) return false;
    const DiskPressure& disk = state_.disk;
    const bool can_keep_writing =
        !is_full_ && (!is_eager() || (disk.reserve_bytes > 0 && disk.available_bytes >= use.file.bytes));
    const LogPosition recent_file = state_.files.last(std::min<std::size_t>(state_.files.size(), 2))[0].file.position;
    const std::int64_t limit = partition.policy.retention.bytes;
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

  /// The spans in the files that will not expire soon, or all of them.
  Boundaries find_lasting(std::span<const FileUse* const> files, bool includes_expiring = false) {
    const auto is_left = [&](const SurveyedPartition& partition, const Span& span, const FileUse& use) {
      return !includes_expiring &&
             (expires_soon_by_time(partition, span, use) || expires_soon_by_size(partition, span, use));
    };
    return find_pins(state_.survey, files, plan_, is_left);
  }

  /// Returns false if the file has to be examined.
  bool keep_verdict(const FileUse& use) {
    const PlannerMemory::Verdict* const known = find_verdict(plan_.memory.space_verdicts, use, state_.now_ms);
    if (known == nullptr || (known->reason == Reason::kExpires ? sheds_headers(use) : may_punch(use))) return false;
    if (known->reason == Reason::kLacksSpace && (known->needed_bytes <= room_bytes_ || may_split(use))) return false;
    verdicts_[use.file.position] = *known;
    if (known->reason == Reason::kCostsTooMuch) costly_.push_back(&use);
    return true;
  }

  /// Returns false if the file has to wait until a survey lists it. One whose verdict is only too old waits behind all
  /// others, and keeps that verdict meanwhile.
  bool request_listing(const FileUse& use) {
    const auto old = plan_.memory.space_verdicts.find(use.file.position);
    if (old == plan_.memory.space_verdicts.end() || old->second.user_bytes != use.user_bytes ||
        (old->second.reason != Reason::kExpires && may_punch(use))) {
      if (use.is_merged) plan_again_in(0);
      return request_file(use, plan_);
    }
    if (!use.is_merged) return true;
    reviewed_.push_back(&use);
    verdicts_.insert(*old);
    if (old->second.reason == Reason::kCostsTooMuch) costly_.push_back(&use);
    return false;
  }

  void consider(const FileUse& use) {
    if (use.punched && use.punched->is_held && !is_full_ && state_.now_ms < use.punched->at_ms + kHeldFileWaitMs)
      return plan_again_in(kHeldFilePollMs);
    if (keep_verdict(use) || !request_listing(use)) return;
    const auto judge = [&](Reason reason) -> PlannerMemory::Verdict& {
      return verdicts_[use.file.position] = make_verdict(reason, use, plan_.level, state_.now_ms);
    };
    const Boundaries pins = find_lasting(std::array{&use}, sheds_headers(use));
    if (pins.empty()) {
      judge(Reason::kExpires);
      return;
    }
    const MoveCost cost = cost_of(state_.survey, pins, planned_, use.file.bytes);
    const MoveCost price =
        std::min(cost, cost_of(state_.survey, pins, scattered_, use.file.bytes),
                 [](const MoveCost& one, const MoveCost& other) { return one.partitions < other.partitions; });
    const bool fits = (cost_ + cost).fits(room_bytes_, state_.disk);
    const bool pays = cost.space_bytes() < paying_bytes(use) && is_worth_operations(price, use.file.disk_bytes(), 1);
    if (may_punch(use) && (!fits || (!state_.disk.has_inexact_blocks && (!pays || are_holes_cheaper(use, price))))) {
      if (!is_draining(use)) punch(use);
    } else if (!fits) {
      judge(Reason::kLacksSpace).needed_bytes = cost_of(state_.survey, pins, {}, use.file.bytes).space_bytes();
      if (cost.bytes < paying_bytes(use) && may_split(use)) {
        split_file_ = use.file.position;
        split_pins_ = pins;
        split_overhead_bytes_ = cost.overhead_bytes();
      }
    } else if (pays) {
      cost_ = cost_ + cost;
      raise_boundaries(planned_, pins);
    } else {
      judge(Reason::kCostsTooMuch);
      costly_.push_back(&use);
      has_new_costly_file_ = true;
    }
  }

  /// Scattered partitions leave the newest sealed file by themselves, as they get enough for their next copy.
  bool is_draining(const FileUse& use) const {
    return plan_.level == DiskLevel::kAmple && has_many_duplicates(use) && state_.files.size() >= 2 &&
           &use == &state_.files[state_.files.size() - 2];
  }

  void plan_oldest(Boundaries pins, std::int64_t room_bytes) {
    planned_ = fit_to_disk(state_, std::move(pins), room_bytes);
    cost_ = cost_of(state_.survey, planned_);
  }

  /// Files share the cost of their partitions, so a move that does not pay for one may pay for several. Beyond the
  /// bound on space, any move pays that gains space. It begins with as many of the oldest files as fit.
  void consider_costly_files_together() {
    if (costly_.empty() || !request_file(*costly_.back(), plan_) || !planned_.empty()) return;
    std::int64_t freed_bytes = 0;
    std::int64_t dead_bytes = 0;
    std::int64_t duplicate_bytes = 0;
    std::int64_t bytes_max = 0;
    for (const FileUse* const use : costly_) {
      freed_bytes += use->file.disk_bytes();
      dead_bytes += use->dead_bytes();
      duplicate_bytes += use->duplicate_disk_bytes();
      bytes_max += paying_bytes(*use);
    }
    const bool exceeds_bound = exceeds_bound_on_space(dead_bytes, duplicate_bytes);
    if (!exceeds_bound && !has_new_costly_file_) return;
    Boundaries pins = find_lasting(costly_);
    const MoveCost cost = cost_of(state_.survey, pins, {}, freed_bytes);
    const bool pays = cost.space_bytes() < bytes_max && is_worth_operations(cost, freed_bytes, std::ssize(costly_));
    if (!pays && !(exceeds_bound && cost.overhead_bytes() < dead_bytes)) return;
    plan_oldest(std::move(pins), pays ? room_bytes_ : spare_bytes(state_));
    if (planned_.empty()) return;
    for (const FileUse* const use : costly_) verdicts_.erase(use->file.position);
  }

  /// The arguments describe the costly files. Those that wait for retention or for holes do not count.
  bool exceeds_bound_on_space(std::int64_t dead_bytes, std::int64_t duplicate_bytes) const {
    for (const FileUse& use : state_.files) {
      if (use.user_bytes == 0 || use.file.active || is_wasteful(use)) continue;
      dead_bytes += std::min(use.dead_bytes(), use.file.disk_bytes() / 4);
      duplicate_bytes += use.duplicate_disk_bytes();
    }
    return exceeds_share(state_, dead_bytes, kLiveBytesPerDeadByte) ||
           exceeds_share(state_, duplicate_bytes, kLiveBytesPerDuplicateByte);
  }

  /// Sparse files take little space, so only their number ends their stay, whatever the price.
  void limit_sparse_files() {
    std::vector<const FileUse*> sparse;
    for (const FileUse& use : state_.files)
      if (use.user_bytes > 0 && is_sparse(use)) sparse.push_back(&use);
    if (sparse.size() <= kSparseFilesMax) return;
    sparse.resize(sparse.size() - kSparseFilesKept);
    if (request_file(*sparse.back(), plan_) && planned_.empty())
      plan_oldest(find_lasting(sparse, true), spare_bytes(state_));
  }

  const DirectoryState& state_;
  const Boundaries& scattered_;
  Plan& plan_;
  const bool is_full_;
  const std::int64_t room_bytes_;
  Boundaries planned_;
  MoveCost cost_;  // of planned_
  PlannerMemory::Verdicts verdicts_;
  std::vector<const FileUse*> costly_;
  std::vector<const FileUse*> reviewed_;
  bool has_new_costly_file_ = false;
  std::optional<LogPosition> split_file_;
  Boundaries split_pins_;
  std::int64_t split_overhead_bytes_ = 0;
};

}  // namespace

Boundaries plan_for_space(const DirectoryState& state, const Boundaries& scattered, Plan& plan) {
  return state.files.empty() ? find_segment_pins(state, plan.level) : WastefulFiles(state, scattered, plan).choose();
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
    room_bytes += use.file.disk_bytes() - kept_bytes;
  }
  return deleted_bytes + std::max<std::int64_t>(state.resuming_bytes - room_bytes, 0);
}

}  // namespace braid::storage

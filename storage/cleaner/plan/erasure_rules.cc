// The moves and rolls that get a CommitLog file off the disk by its deadline.
#include <algorithm>
#include <array>
#include <cstdint>
#include <utility>
#include <vector>

#include "storage/cleaner/limits.h"
#include "storage/cleaner/plan/planner_rules.h"
#include "storage/cleaner/plan/prices.h"
#include "storage/env/io_admission.h"

namespace braid::storage {
namespace {

class DueFiles {
 public:
  DueFiles(const DirectoryState& state, Plan& plan)
      : state_(state),
        plan_(plan),
        pause_ms_(std::clamp(state.retention_interval_ms / 2, kErasurePauseMsMin, kErasurePauseMsMax)) {}

  Boundaries choose() && {
    empty_due_files();
    for (const SpareFile& spare : state_.spares) {
      const auto deadline = state_.deadlines.find(spare.position);
      if (deadline == state_.deadlines.end() || !is_due(deadline->second, deadline->second - kErasureMarginMs))
        continue;
      plan_.discards_spares = true;
      // Traffic would keep renewing a pause before it reaches that file. Each reuse causes at most one such roll.
      if (spare.is_in_log) roll_at(state_.now_ms);
    }
    roll_at(find_roll_ms());
    plan_.memory.erasure_verdicts = std::move(verdicts_);
    return fit_to_disk(state_, std::move(wanted_), spare_bytes(state_));  // it may be late, but must not fill the disk
  }

 private:
  void plan_again_at(std::int64_t time_ms) { plan_.next_plan_ms = std::min(plan_.next_plan_ms, time_ms); }

  void roll_at(std::int64_t time_ms) {
    if (time_ms > state_.now_ms) return plan_again_at(time_ms);
    if (!state_.files.back().file.active) return;
    plan_.rolls = true;
    plan_.memory.next_rewrite_bytes = 0;  // rolls have their own pause
  }

  /// The work begins as late as it safely can, because records that are deleted meanwhile need no copy. A partition
  /// moves from its start, so at worst all live bytes up to the file move. Once some partitions have to move, that
  /// also serves the files that would be due before moving them again would have paid.
  void empty_due_files() {
    const std::int64_t partitions_max = std::ranges::count_if(state_.survey, &SurveyedPartition::is_in_shared_files);
    std::int64_t bytes = 0;
    std::int64_t spans = 0;
    std::vector<std::pair<const FileUse*, std::int64_t>> due_soon;
    for (const FileUse& use : state_.files) {
      bytes += use.user_bytes;
      const auto deadline = state_.deadlines.find(use.file.position);
      if (deadline == state_.deadlines.end()) continue;
      spans += use.file.living.spans;
      const std::int64_t partitions_ms = partition_work_ms(std::min(spans, partitions_max));
      const std::int64_t begin_ms = deadline->second - kErasureMarginMs - copy_work_ms(bytes) - partitions_ms;
      const bool is_due_now = is_due(deadline->second, begin_ms);
      if (is_due_now) empty(use, deadline->second);
      if (is_due_now ? use.file.active : state_.now_ms >= begin_ms - 2 * partitions_ms)
        due_soon.emplace_back(&use, deadline->second);
    }
    if (wanted_.empty() || due_soon.empty()) return;
    Boundaries due = wanted_;
    for (const auto& [use, deadline_ms] : due_soon) move_lasting(*use, deadline_ms);
    if (!cost_of(state_.survey, wanted_).fits(spare_bytes(state_), state_.disk)) wanted_ = std::move(due);
  }

  std::int64_t copy_work_ms(std::int64_t bytes) const {
    const double throttle = state_.bytes_per_second_max / 4;  // read and written, and half of it for compaction
    const double rate = throttle > 0 ? std::clamp(throttle, 1.0, kErasedBytesPerSecond) : kErasedBytesPerSecond;
    return static_cast<std::int64_t>(1000 * static_cast<double>(bytes) / rate);
  }

  /// An operation takes as long as copying half of its bytes, which are read and written. The throttle ignores it.
  static std::int64_t partition_work_ms(std::int64_t partitions) {
    const std::int64_t bytes = partitions * kOperationsPerMovedPartition * (kIoOperationBytes / 2);
    return static_cast<std::int64_t>(1000 * static_cast<double>(bytes) / kErasedBytesPerSecond);
  }

  bool is_due(std::int64_t deadline_ms, std::int64_t begin_ms) {
    // Freeing takes several plans. What is stuck long after its deadline waits for the ordinary ones.
    if (state_.now_ms < begin_ms) plan_again_at(begin_ms);
    if (state_.now_ms >= std::max(begin_ms, deadline_ms - kErasureFollowUpMs) &&
        state_.now_ms - kErasureFollowUpMs < deadline_ms)
      plan_again_at(state_.now_ms);
    if (state_.now_ms < deadline_ms - kErasureFollowUpMs) plan_again_at(deadline_ms - kErasureFollowUpMs);
    return state_.now_ms >= begin_ms;
  }

  void empty(const FileUse& use, std::int64_t deadline_ms) {
    if (use.file.active) return roll_at(state_.active_since_ms + pause_ms_);
    if (use.live_bytes() == 0) plan_.discards_spares = true;
    if (use.internal_bytes > use.immovable_bytes) rewrite_internal_topics();
    move_lasting(use, deadline_ms);
  }

  void move_lasting(const FileUse& use, std::int64_t deadline_ms) {
    if (use.user_bytes == 0 || wanted_bytes_ > kRelocatedBytesPerRound) return;

    // What expires in time is left to a retention check at the deadline.
    const bool may_wait = state_.retention_checked_ms < deadline_ms;
    const auto* const known = find_verdict(plan_.memory.erasure_verdicts, use, state_.now_ms);
    if (may_wait && known != nullptr && state_.now_ms < deadline_ms - kErasureFollowUpMs) {
      verdicts_[use.file.position] = *known;
      return;
    }
    if (!request_file(use, plan_)) return;
    const Boundaries pins = find_lasting(use, may_wait ? deadline_ms : 0);
    if (pins.empty()) {
      verdicts_[use.file.position] =
          make_verdict(PlannerMemory::Verdict::Reason::kExpires, use, plan_.level, state_.now_ms);
    }
    wanted_bytes_ += cost_of(state_.survey, pins, wanted_, kRelocatedBytesPerRound).bytes;
    raise_boundaries(wanted_, pins);
  }

  /// The spans in the file that retention will not have deleted by `time_ms`. For the others, it asks for a step
  /// then. That step may be early by half, so other topics' deadlines cannot make a log start move all the time.
  Boundaries find_lasting(const FileUse& use, std::int64_t time_ms) {
    const auto is_left = [&](const SurveyedPartition& partition, const Span& span, const FileUse& /*in*/) {
      const std::int64_t step_ms = partition.step().ms / (partition.applies_retention ? 2 : 1);
      if (later_by(expiry_ms(partition, span, state_.now_ms), step_ms) >= time_ms) return false;
      plan_.next_retention_ms = std::min(plan_.next_retention_ms, time_ms);
      std::int64_t& awaited_ms = plan_.awaited_steps_ms.try_emplace(partition.id, time_ms).first->second;
      awaited_ms = std::min(awaited_ms, time_ms);
      return true;
    };
    return find_pins(state_.survey, std::array{&use}, plan_, is_left);
  }

  /// A new file alone does not end the pause: large internal topics fill files themselves, which are then due too.
  void rewrite_internal_topics() {
    PlannerMemory& memory = plan_.memory;
    const LogPosition active = state_.files.back().file.position;
    const std::int64_t remaining_pause_ms = memory.rewritten_at_ms + pause_ms_ - state_.uptime_ms;
    if (remaining_pause_ms > 0 && (memory.rewritten_into == active || state_.appended.all < memory.next_rewrite_bytes))
      return plan_again_at(state_.now_ms + remaining_pause_ms);
    memory.rewritten_into = active;
    memory.rewritten_at_ms = state_.uptime_ms;
    memory.next_rewrite_bytes = state_.appended.all;
    for (const FileUse& use : state_.files)
      memory.next_rewrite_bytes += kAppendedBytesPerRewrittenByte * use.internal_bytes;
    plan_.rewrites_internal_topics = true;
  }

  /// Retention empties a file that spans shared_file_span_ms() by the deadline that its first record gives it.
  /// That also holds for a file whose records have all been deleted, since any partition may write to it next.
  std::int64_t find_roll_ms() const {
    std::int64_t age_ms = INT64_MAX;
    const FileUse& last = state_.files.back();
    const bool has_only_deleted_records = last.user_bytes == 0 && state_.deadlines.contains(last.file.position);
    const auto ends_in_active_file = [](const auto& spans) {
      return !spans.empty() && spans.back().log_file && spans.back().place == Span::Place::kActive;
    };
    for (const SurveyedPartition& partition : state_.survey) {
      const CleaningPolicy& policy = partition.configured;
      const std::int64_t span_ms =
          std::max({shared_file_span_ms(policy), pause_ms_, policy.retention.ms / kFilesRolledByTimeMax});
      if (policy.retention.ms < 0 || policy.segment_ms == INT64_MAX || span_ms >= policy.segment_ms) continue;
      if (has_only_deleted_records || ends_in_active_file(partition.spans) || ends_in_active_file(partition.duplicates))
        age_ms = std::min(age_ms, span_ms);
    }
    return later_by(state_.active_since_ms, age_ms);
  }

  const DirectoryState& state_;
  Plan& plan_;
  const std::int64_t pause_ms_;  // between two rolls, and between two rewrites of the internal topics
  Boundaries wanted_;
  std::int64_t wanted_bytes_ = 0;
  PlannerMemory::Verdicts verdicts_;
};

}  // namespace

Boundaries plan_for_erasure(const DirectoryState& state, Plan& plan) {
  return state.files.empty() ? Boundaries{} : DueFiles(state, plan).choose();
}

}  // namespace braid::storage

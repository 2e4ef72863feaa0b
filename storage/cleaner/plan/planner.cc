#include "storage/cleaner/plan/planner.h"

#include <algorithm>
#include <cstddef>
#include <cstdlib>
#include <iterator>
#include <utility>

#include "protocol/base/check.h"
#include "storage/cleaner/limits.h"
#include "storage/cleaner/plan/planner_rules.h"
#include "storage/cleaner/plan/prices.h"

namespace braid::storage {
namespace {

/// A partition that has failed is left out for this long, so that its damage does not hold up the others.
constexpr std::int64_t kFailurePauseMs = 60'000;
/// Required moves are retried at once, until they have failed this often.
constexpr int kFailuresBeforePause = 3;
/// A large disk has room for optional copies even at the usage that makes the cleaner eager.
constexpr std::int64_t kSpaceFloorBytesMax = std::int64_t{16} << 30;

/// On a small disk, a released reserve keeps producers out even below the usage that makes the cleaner eager.
bool is_nearly_full(const DirectoryState& state) {
  return state.disk.eager || state.disk.available_bytes < state.resuming_bytes;
}

/// Whether optional copies with this cost would leave too little free space, or too few inodes.
bool is_below_floor(const DiskPressure& disk, const MoveCost& cost) {
  const std::int64_t floor_bytes =
      std::min(disk.total_bytes / 100 * std::int64_t{100 - kEagerDiskPercent}, kSpaceFloorBytesMax);
  return disk.lacks_inodes || !cost.fits(disk.available_bytes - floor_bytes, disk);
}

void check_state(const DirectoryState& state) {
  const auto position_of = [](const FileUse& use) { return use.file.position; };
  protocol::check(std::ranges::is_sorted(state.files, {}, position_of), "the planner gets the files oldest first");
  for (const FileUse& use : state.files)
    protocol::check(!use.file.active || &use == &state.files.back(), "only the last file is active");
}

void check_plan(const DirectoryState& state, const Plan& plan) {
  for (const auto& [index, boundary] : plan.boundaries) {
    const SurveyedPartition& partition = state.survey[index];
    protocol::check(!partition.internal, "internal partitions are rewritten and never relocated");
    protocol::check(boundary > partition.entry.boundary, "a move raises the boundary, so no record moves twice");
    protocol::check(!partition.spans.empty() && boundary <= partition.spans.back().end, "only stored records move");
  }
  for (const LogPosition file : plan.punched_files)
    protocol::check(state.punches_holes && (file < state.files.back().file.position || !state.files.back().file.active),
                    "only sealed files get holes");
  protocol::check(plan.replaces_moves || plan.boundaries.empty(), "running moves are not extended");
  protocol::check(plan.moved_bytes_max == INT64_MAX || plan.level == DiskLevel::kFull,
                  "only a full disk splits a file");
  protocol::check(!plan.needs_reserve || plan.kind == MoveKind::kRequired, "optional moves leave the reserve alone");
  protocol::check(plan.kind != MoveKind::kOptional || plan.io_class == IoClass::kBackground,
                  "optional moves use only spare capacity");
}

void note_failures(const DirectoryState& state, PlannerMemory& memory) {
  for (const PartitionId partition : state.failed) {
    PlannerMemory::Failures& failures = memory.failures[partition];
    failures = {state.now_ms, std::min(failures.count + 1, kFailuresBeforePause)};
  }
  std::erase_if(memory.failures,
                [&](const auto& each) { return std::abs(state.now_ms - each.second.at_ms) >= kFailurePauseMs; });
}

void drop_failing(const DirectoryState& state, const PlannerMemory& memory, Boundaries& boundaries) {
  std::erase_if(boundaries, [&](const auto& each) {
    const auto failures = memory.failures.find(state.survey[each.first].id);
    return failures != memory.failures.end() && failures->second.count >= kFailuresBeforePause;
  });
}

void forget_outdated_verdicts(const DirectoryState& state, Plan& plan) {
  std::uint64_t premises = 2 * static_cast<std::uint64_t>(plan.level) + (state.disk.eager ? 1 : 0);
  for (const SurveyedPartition& partition : state.survey) {
    if (!partition.policy.retention.deletes()) continue;
    for (const std::int64_t limit :
         {partition.policy.retention.ms, partition.policy.retention.bytes, partition.step().ms})
      premises = premises * 0x9E3779B97F4A7C15U + static_cast<std::uint64_t>(limit);
  }
  if (std::exchange(plan.memory.verdict_premises, premises) == premises) return;
  plan.memory.space_verdicts.clear();
  plan.memory.erasure_verdicts.clear();
}

void follow_refusals(const DirectoryState& state, bool frees_space, Plan& plan) {
  PlannerMemory& memory = plan.memory;
  if (frees_space || state.is_compacting) memory.worked_at_ms = state.uptime_ms;
  plan.refuses = memory.refused_at_ms && state.uptime_ms - *memory.refused_at_ms < kReclaimingPauseMs;
  plan.is_idle = state.uptime_ms - memory.worked_at_ms >= kReclaimingPauseMs;
  if (!plan.refuses && (plan.is_idle || !is_nearly_full(state))) memory.refused_at_ms.reset();
}

/// Decides between the running moves and new ones, and adds the optional ones if nothing stands against them.
void choose_moves(const DirectoryState& state, Boundaries for_space, Boundaries for_erasure, Boundaries scattered,
                  Plan& plan) {
  PlannerMemory& memory = plan.memory;
  for (const auto& [index, boundary] : scattered) plan.backlog_bytes += state.survey[index].unmoved_bytes(boundary);

  // A refusal counts even while the disk shows free space, as it does with a quota.
  const bool is_recovering = memory.refused_at_ms.has_value();
  if (!is_recovering) drop_failing(state, memory, for_space);
  drop_failing(state, memory, for_erasure);
  if (is_recovering || (is_nearly_full(state) && !for_space.empty())) for_erasure.clear();
  // A move creates more files than it frees, so without inodes only a lack of space is reason enough.
  if (state.disk.lacks_inodes) for_erasure.clear();
  if (state.disk.lacks_inodes && !is_nearly_full(state)) for_space.clear();
  // On an ample disk, a deadline is more urgent than space, whose moves can take minutes with many partitions.
  const bool erases_first = !for_erasure.empty() && !is_nearly_full(state);
  if (erases_first) for_space.clear();
  const bool allows_optional = !is_recovering && !(state.disk.eager && !for_space.empty()) && for_erasure.empty() &&
                               !is_below_floor(state.disk, {});
  // A file is freed only when all its moves are done, so a plan is completed unless a more urgent one replaces it.
  plan.replaces_moves = state.running == MoveKind::kNone ||
                        (state.running == MoveKind::kOptional ? !allows_optional : erases_first && !memory.is_erasing);
  if (!plan.replaces_moves && state.running == MoveKind::kRequired && !is_recovering) plan.punched_files.clear();
  plan.needs_reserve = plan.needs_reserve && plan.replaces_moves && !for_space.empty();
  plan.kind = state.running;
  if (!plan.replaces_moves) return;

  memory.is_erasing = !for_erasure.empty();
  plan.boundaries = std::move(for_space);
  raise_boundaries(plan.boundaries, for_erasure);
  plan.kind = plan.boundaries.empty() ? MoveKind::kNone : MoveKind::kRequired;
  Boundaries all = plan_for_scattered(state, std::move(scattered), memory);
  if (all.empty() || !allows_optional || plan.needs_reserve) return;
  raise_boundaries(all, plan.boundaries);
  if (is_below_floor(state.disk, cost_of(state.survey, all))) return;
  plan.boundaries = std::move(all);
  plan.kind = MoveKind::kOptional;
}

}  // namespace

Plan plan_cleaning(const DirectoryState& state, PlannerMemory memory) {
  check_state(state);
  Plan plan{.memory = std::move(memory)};
  if (state.has_refused) plan.memory.refused_at_ms = state.uptime_ms;
  if (state.disk.eager) plan.level = DiskLevel::kEager;
  if (plan.memory.refused_at_ms && is_nearly_full(state)) plan.level = DiskLevel::kFull;
  note_failures(state, plan.memory);
  forget_outdated_verdicts(state, plan);
  plan.memory.partition_count = std::ssize(state.survey);
  plan.memory.compacts =
      std::ranges::any_of(state.survey, [](const SurveyedPartition& each) { return each.policy.compacts; });
  plan.memory.relocates_by_age = std::ranges::any_of(
      state.survey, [](const SurveyedPartition& each) { return each.policy.relocate_after_ms >= 0; });

  Boundaries scattered = find_scattered(state, plan.memory);
  Boundaries for_space = plan_for_space(state, scattered, plan);
  const std::ptrdiff_t wanted_for_space = std::ssize(plan.wanted_files);
  Boundaries for_erasure = plan_for_erasure(state, plan);
  // On an ample disk, a deadline is more urgent than space.
  if (plan.level == DiskLevel::kAmple)
    std::ranges::rotate(plan.wanted_files, std::next(plan.wanted_files.begin(), wanted_for_space));
  follow_refusals(state, !for_space.empty() || !plan.punched_files.empty(), plan);
  choose_moves(state, std::move(for_space), std::move(for_erasure), std::move(scattered), plan);
  if (is_nearly_full(state) && plan.kind != MoveKind::kOptional) plan.io_class = IoClass::kHigh;
  check_plan(state, plan);
  return plan;
}

}  // namespace braid::storage

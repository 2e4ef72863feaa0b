#include "broker/directories/placement/copy_rules.h"

#include <algorithm>

#include "broker/directories/limits.h"

namespace braid::broker {

CopyExtent CopyExtent::of(const storage::PartitionView& view) {
  return {view.start, view.end, view.compacted_end,
          view.epochs.empty() ? storage::LeaderEpoch{0} : view.epochs.back().epoch,
          std::ranges::equal(view.kept_state, kUnfinishedCopyState)};
}

bool was_created_anew(const CopyExtent& recorded, const CopyExtent& spare) {
  return recorded.last_epoch.value >= kEpochAfterLossMin && recorded.last_epoch > spare.last_epoch;
}

SpareFate judge_spare(const SpareFacts& facts) {
  const bool is_redundant = facts.state == SpareState::kLeftByMove || facts.state == SpareState::kSaved;
  const bool may_be_unique = !is_redundant && facts.spare.has_records();
  if (!facts.is_assigned)
    return may_be_unique && !facts.metadata_is_current && !facts.is_in_ledger ? SpareFate::kKeepUnknown
                                                                              : SpareFate::kDelete;
  // With other replicas, the recorded copy catches up instead.
  if (facts.has_other_replicas) return facts.is_served ? SpareFate::kDelete : SpareFate::kKeep;
  if (facts.recorded_is_gone) return SpareFate::kAdopt;
  if (!facts.recorded) return SpareFate::kKeep;
  const bool may_be_newer = facts.spare.end > facts.recorded->end && !was_created_anew(*facts.recorded, facts.spare);
  const bool is_compared = facts.state != SpareState::kUnexamined && facts.state != SpareState::kLeftByMove;
  if (may_be_newer && !is_compared) return SpareFate::kContest;
  if (may_be_newer && facts.state == SpareState::kPreferred && !facts.is_served) return SpareFate::kAdopt;
  if (!facts.is_served) return SpareFate::kKeep;
  return may_be_unique ? SpareFate::kSetAside : SpareFate::kDelete;
}

storage::Offset comparison_start(const CopyExtent& first, const CopyExtent& second) {
  const storage::Offset start = std::max(first.start, second.start);
  const storage::Offset uncompacted = std::max({start, first.compacted_end, second.compacted_end});
  return uncompacted < std::min(first.end, second.end) ? uncompacted : start;
}

bool has_expired(const CopyExtent& spare, const CopyExtent& served, storage::Offset log_start) {
  return spare.is_unfinished && spare.end <= log_start && !was_created_anew(served, spare);
}

std::optional<storage::Offset> contest_start(const CopyExtent& recorded, const CopyExtent& spare) {
  if (recorded.end <= std::max({recorded.start, spare.start, spare.compacted_end})) return std::nullopt;
  return std::max(comparison_start(recorded, spare), storage::Offset{recorded.end.value - kContestOffsets});
}

}  // namespace braid::broker

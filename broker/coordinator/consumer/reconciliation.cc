#include "broker/coordinator/consumer/reconciliation.h"

#include <algorithm>

namespace braid::broker {
namespace {

bool may_own_any(const OwnedPartitions& owned, const AssignmentEpochs& partitions) {
  if (partitions.empty()) return false;
  return !owned || std::ranges::any_of(*owned, [&](const auto& partition) { return partitions.contains(partition); });
}

/// A revocation is in progress. Only the partitions of topics that the member unsubscribed from are added to it.
CurrentAssignment continue_revocation(const ReconciliationInput& input) {
  CurrentAssignment next = input.member.current;
  for (const auto& [partition, epoch] : input.member.current.assigned)
    if (!input.subscribed.contains(partition.topic)) next.revoking.insert(next.assigned.extract(partition));
  return next;
}

}  // namespace

CurrentAssignment reconcile_assignment(const ReconciliationInput& input) {
  const CurrentAssignment& current = input.member.current;
  if (may_own_any(input.owned, current.revoking)) return continue_revocation(input);

  CurrentAssignment next{.epoch = current.epoch, .previous_epoch = current.epoch};
  for (const auto& [partition, epoch] : current.assigned) {
    const bool stays = input.member.target.contains(partition) && input.subscribed.contains(partition.topic);
    (stays ? next.assigned : next.revoking).emplace(partition, epoch);
  }
  if (may_own_any(input.owned, next.revoking)) {
    next.state = ReconciliationState::kUnrevoked;
    return next;
  }

  next.revoking.clear();
  next.epoch = input.target_epoch;
  for (const ConsumedPartition& partition : input.member.target) {
    if (next.assigned.contains(partition) || !input.subscribed.contains(partition.topic)) continue;
    const bool held_by_another = input.held.count(partition) > current.revoking.count(partition);
    if (held_by_another) {
      next.state = ReconciliationState::kUnreleased;
    } else {
      next.assigned.emplace(partition, input.target_epoch);
    }
  }
  return next;
}

}  // namespace braid::broker

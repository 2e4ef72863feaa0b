#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "broker/coordinator/consumer/consumer_member.h"

namespace braid::broker {

/// The partitions that a member reports as its own. Nothing if its request does not say.
using OwnedPartitions = std::optional<std::vector<ConsumedPartition>>;

struct ReconciliationInput {
  const ConsumerMember& member;
  std::int32_t target_epoch = 0;
  const std::set<protocol::Uuid>& subscribed;    // the target can be older than the member's subscription
  const std::multiset<ConsumedPartition>& held;  // assigned to any member, or not yet revoked by it
  const OwnedPartitions& owned;
};

/// Takes a member one step toward its target. It first revokes what it must lose, in its old epoch. Once it reports
/// that, it gets the target epoch, and each new partition as soon as no other member holds it.
CurrentAssignment reconcile_assignment(const ReconciliationInput& input);

}  // namespace braid::broker

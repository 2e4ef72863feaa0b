#pragma once

#include <cstdint>
#include <optional>

#include "broker/cluster/controller/leadership.h"

namespace braid::broker {

struct LeaderChoice {
  BrokerId leader = kNoBroker;
  ElectionKind kind = ElectionKind::kClean;
  std::int64_t end_offset = -1;  // if it was chosen by votes
};

/// The winner of a partition's election, if it can be decided yet. All votes must be from live brokers.
std::optional<LeaderChoice> choose_leader(const PartitionState& state, bool unclean_allowed,
                                          const BrokerStatuses& brokers);

/// The first live one of `candidates` in the order of the assignment, preferring those that are not stopping.
BrokerId first_live_replica(const PartitionState& state, const BrokerIds& candidates, const BrokerStatuses& brokers);

}  // namespace braid::broker

#pragma once

#include <cstddef>
#include <map>
#include <string_view>
#include <vector>

#include "broker/coordinator/consumer/partition_set.h"

namespace braid::broker {

inline constexpr std::string_view kShareAssignorName = "simple";

/// Partitions by the members that subscribe to them. Members are numbered from 0, and each list is ascending.
using SharePools = std::map<std::vector<std::size_t>, std::vector<ConsumedPartition>>;

/// Gives every partition at least one member, and every member at least one partition of each pool that it is in.
/// Within a pool the counts differ by at most one, and members keep their `previous` partitions where that allows.
std::vector<ConsumedPartitions> assign_shares(const SharePools& pools, const std::vector<ConsumedPartitions>& previous);

}  // namespace braid::broker

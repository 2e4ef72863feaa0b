#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace braid::rebalance {

/// A partition whose leader may change. Brokers are numbered from 0.
struct LeaderChoice {
  std::vector<std::size_t> brokers = {};  // those that could lead it
  std::size_t leader = 0;                 // one of them
};

/// Changes leaders until their counts are as even as the choices allow. `counts` has the leaders of each broker,
/// including those of the choices. Later choices are changed before earlier ones.
void level_leaders(std::vector<std::int64_t> counts, std::vector<LeaderChoice>& choices);

}  // namespace braid::rebalance

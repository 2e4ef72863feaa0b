#pragma once

#include <cstddef>

namespace braid::rebalance {

/// The topics in one request about their configuration. It keeps each response small.
inline constexpr std::size_t kTopicsPerRequest = 2000;
/// The partitions in one request for elections, each of which is a record in the controller's log.
inline constexpr std::size_t kElectionsPerRequest = 1000;
/// A broker or controller that takes longer to describe its part of the cluster counts as unreachable.
inline constexpr double kDescriptionSecondsMax = 15;

}  // namespace braid::rebalance

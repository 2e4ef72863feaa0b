#pragma once

#include <chrono>
#include <cstddef>

namespace braid::broker {

/// Partitions that one ElectLeaders or AlterPartitionReassignments request may name. Each takes about 200 bytes.
inline constexpr std::size_t kPartitionOperationsMax = 250'000;

/// The longest that ElectLeaders waits for its elections, which is the default timeout of the request.
inline constexpr std::chrono::milliseconds kElectionWaitMax{60'000};
inline constexpr std::chrono::milliseconds kElectionPollInterval{10};

}  // namespace braid::broker

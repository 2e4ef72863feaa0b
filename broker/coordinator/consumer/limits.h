#pragma once

#include <cstddef>
#include <cstdint>

/// Bounds of consumer groups, with their reasons.
namespace braid::broker {

/// Partitions that a member may report as its own: five times what a large broker hosts, and 20 MB to check.
inline constexpr std::size_t kOwnedPartitionsMax = 1'000'000;
/// Topics that a member may subscribe to by name. Each takes about 200 bytes of memory.
inline constexpr std::size_t kSubscribedTopicsMax = 200'000;

/// Memory for one compiled regular expression. It fits an alternation of as many names as the protocol can carry.
inline constexpr std::int64_t kTopicPatternBytesMax = std::int64_t{2} << 20;

/// Candidate moves that the uniform assignor examines before it settles for a less even result. Members with equal
/// subscriptions need one per moved partition, so only large groups with many different subscriptions reach it.
inline constexpr std::int64_t kBalanceStepsMax = 5'000'000;

}  // namespace braid::broker

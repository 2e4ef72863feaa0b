#pragma once

#include <chrono>
#include <cstddef>

/// Bounds of a page of metrics, with their reasons; that of clients' names is in broker/limits.h.
namespace braid::broker {

/// Partitions or committed offsets that are looked at in one turn of the lane: some 100 us.
inline constexpr std::size_t kFiguresAtOnceMax = 1000;

/// Committed offsets that have lines of their own: some 250 bytes each. Beyond them, groups are told of by topic.
inline constexpr std::size_t kGroupOffsetsShownMax = 100'000;

/// How long a connection must have been idle before a new one may replace it: time for a client to send its request.
inline constexpr std::chrono::milliseconds kHttpEvictionGrace{250};

}  // namespace braid::broker

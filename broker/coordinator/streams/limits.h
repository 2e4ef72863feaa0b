#pragma once

#include <cstddef>

namespace braid::broker {

/// Active tasks of one topology. The assignor runs on the lane, and this many take it a few hundred milliseconds.
inline constexpr std::size_t kStreamsTasksMax = 100'000;
/// Tasks and task offsets that one heartbeat may list.
inline constexpr std::size_t kReportedTasksMax = 4 * kStreamsTasksMax;
/// Every task in memory holds a copy. Kafka Streams uses small numbers.
inline constexpr std::size_t kSubtopologyIdBytesMax = 255;
/// Topics that a status names.
inline constexpr std::size_t kTopicsInStatusMax = 3;

}  // namespace braid::broker

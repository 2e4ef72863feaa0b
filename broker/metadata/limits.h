#pragma once

#include <chrono>
#include <cstdint>

namespace braid::broker {

/// By default a broker accepts one partition for this much of its memory limit: 262,144 partitions per GiB. An idle
/// partition takes less; the rest is for checkpoints and Metadata responses, which grow with the partition count.
inline constexpr std::int64_t kMemoryBytesPerPartition = 4096;

/// How often creating or removing a replica is retried while the disk is full.
inline constexpr std::chrono::seconds kReplicaRetryInterval{1};

}  // namespace braid::broker

#pragma once

#include <cstddef>
#include <cstdint>

/// How plan_resources() divides a memory limit. The shares leave a quarter or so for partitions, connections, socket
/// buffers and the page cache, and more in practice, because not all buffers are full at the same time.
namespace braid::broker {

/// The program, its libraries and the state of an idle broker.
inline constexpr std::int64_t kIdleBrokerBytes = std::int64_t{32} << 20;

/// Buffers and caches together get the rest of the limit divided by this.
inline constexpr std::int64_t kBufferMemoryDivisor = 2;
/// Buffers are multiples of the default maximum size of a batch, or of this part of a small standard size.
inline constexpr std::int64_t kPlannedBufferBytesMin = std::int64_t{1} << 20;
inline constexpr std::int64_t kPlannedBufferStepsMin = 32;

/// The deep pipelines of all event loops together get the limit divided by this.
inline constexpr std::int64_t kPipelineMemoryDivisor = 8;

/// One response other than that of a fetch may take the limit divided by this, up to the maximum. A small request can
/// multiply its response by repeating a name.
inline constexpr std::int64_t kResponseMemoryDivisor = 4;
inline constexpr std::int64_t kResponseMemoryBytesMax = std::int64_t{256} << 20;

/// Beyond its partitions, a topic with its own configuration takes as much memory as this many partitions.
inline constexpr std::int64_t kTopicMemoryInPartitions = 2;

/// The broker uses one CPU for this much memory. Each brings a loop, a worker and a reader, which keep free blocks,
/// a decompressor and a stack of about the second size each.
inline constexpr std::int64_t kMemoryBytesPerCpu = std::int64_t{64} << 20;
inline constexpr std::int64_t kMemoryBytesPerThread = std::int64_t{4} << 20;
/// The stack of each thread under a small limit. `ulimit -d` and `-v` count all of a stack, which has 8 MiB by default.
inline constexpr std::size_t kSmallThreadStackBytes = std::size_t{1} << 20;
/// One long read must not delay all others of its disk.
inline constexpr std::int64_t kPlannedReadersMin = 2;

/// A sweep of relocation holds up to one and a half ranges, and its reads and writes take the rest of this.
inline constexpr double kRangesInRelocationMemory = 2.75;
/// ConsumeQueues keep up to five rounds of write-out in memory, and a checkpoint copies them.
inline constexpr double kRoundsInQueueMemory = 10;
/// Replication may fill the write buffer by half as much again.
inline constexpr double kReplicatedTailFactor = 1.5;

/// The records that all partitions together copy out of large batches for later rounds of delayed delivery. A batch is
/// read again each time that so many bytes were delivered.
inline constexpr std::size_t kSchedulePrefetchBytesTotal = std::size_t{64} << 20;

}  // namespace braid::broker

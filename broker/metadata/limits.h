#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>

namespace braid::broker {

/// By default a broker accepts one partition for this much of its memory limit: 262,144 partitions per GiB. An idle
/// partition takes less; the rest is for checkpoints and Metadata responses, which grow with the partition count.
inline constexpr std::int64_t kMemoryBytesPerPartition = 4096;

/// After a default has changed, this many topics get new settings in one turn of the lane. That takes less than 10 ms.
inline constexpr std::size_t kTopicsUpdatedPerTurnMax = 512;

/// How often creating or removing a replica is retried while the disk is full.
inline constexpr std::chrono::seconds kReplicaRetryInterval{1};

/// A partition with three replicas takes at most about 150 bytes in a record, which must fit into a quarter of the
/// smallest log file.
inline constexpr std::size_t kPartitionsPerRecordMax = 1024;

/// A larger topic repeats the assignment of about this many partitions, which is balanced in itself. Placing each of
/// 100,000 partitions would take the lane tens of milliseconds.
inline constexpr std::size_t kPlacedPartitionsMin = 1024;

/// One step of the controller's pass examines at most this many partitions, in a few milliseconds.
inline constexpr std::size_t kPartitionsExaminedPerStepMax = 8192;

/// A snapshot of more partitions, ACLs and configured resources than this is encoded on another thread than the lane's.
inline constexpr std::size_t kSnapshotItemsOnLaneMax = 2048;

/// Every broker applies a decision about this many partitions in one turn of its lane, which should stay near 20 ms.
/// The decision is also far below etcd's request limit of 1.5 MiB.
inline constexpr std::size_t kPartitionChangesPerCommitMax = 1024;

}  // namespace braid::broker

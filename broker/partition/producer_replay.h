#pragma once

#include <optional>
#include <span>

#include "broker/partition/partition.h"
#include "protocol/base/clock.h"
#include "storage/log_store.h"

namespace braid::broker {

/// The offsets [next, end) of a partition, whose batches are not yet reflected in its producer table.
struct ProducerReplay {
  Partition* partition = nullptr;
  storage::Offset next;
  storage::Offset end;
  std::optional<storage::Offset> first_corrupt = {};
};

/// Applies the batches to the producer tables. The partitions advance together, so a shared log is read in one pass.
/// Corrupt batches are skipped. With `wait_for_rebuild`, a partition whose queue is being rebuilt is left with
/// next < end, as are all if the disk hangs. Runs on the lane and waits for the disk; see DiskQueue::run_blocking().
void replay_producers(storage::LogStore& store, std::span<ProducerReplay> replays, protocol::WallTime now,
                      bool wait_for_rebuild);

}  // namespace braid::broker

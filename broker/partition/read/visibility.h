#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "broker/partition/partition.h"
#include "storage/offsets/aborted_transaction.h"

/// The rules for which records of a partition a client may see. Lane only.
namespace braid::broker {

struct RemoteBatches;

enum class Isolation : std::uint8_t { kReadUncommitted, kReadCommitted };

/// The high watermark, or for read_committed the last stable offset. DeleteRecords can remove the beginning of an open
/// transaction, and the log start then takes the place of the last stable offset.
storage::Offset visible_end(const Partition& partition, Isolation isolation);

/// Changes when a partition is truncated or compacted. A reader takes it before it plans a read.
struct LogVersion {
  storage::LeaderEpoch epoch = {};
  storage::Offset compacted_end = {};

  static LogVersion of(const Partition& partition) {
    return {partition.leader_epoch(), partition.view().compacted_end};
  }
  bool operator==(const LogVersion&) const = default;
};

/// What a read has learnt of aborted transactions from the objects that its records came from. The partition itself
/// forgets them when the records leave the local log.
struct RemoteAborts {
  storage::Offset end = {};  // the read was remote below it
  std::vector<storage::AbortedTransaction> aborted = {};

  void add(const RemoteBatches& step);
};

/// The aborted transactions that overlap the offsets [begin, end), which were read at `version`, by first offset.
/// Returns nothing if any of the local ones were deleted, compacted or truncated since, because their transactions may
/// no longer be listed.
std::optional<std::vector<storage::AbortedTransaction>> list_aborted(const Partition& partition, LogVersion version,
                                                                     storage::Offset begin, storage::Offset end,
                                                                     const RemoteAborts& remote = {});

}  // namespace braid::broker

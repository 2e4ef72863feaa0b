#pragma once

#include <cstdint>
#include <utility>
#include <vector>

#include "broker/schedule/timer_run.h"

namespace braid::broker {

/// Names the runs that hold every record below `scanned` that may still be waiting: docs/internals/formats/schedule.md.
struct TimerCheckpoint {
  EpochedEnd scanned = {};
  std::vector<TimerRun::Summary> runs = {};
  std::vector<std::pair<RecordKeyHash, std::int64_t>> tombstones =
      {};  // with their offsets; not yet applied to the runs

  /// Replaces the checkpoint atomically, without an fsync. The directory must exist.
  protocol::Result<void> write(const TimerDirectory& directory) const;
  /// Fails with a file's error, or with StorageErrc::corrupt.
  static protocol::Result<TimerCheckpoint> read(const TimerDirectory& directory);
  /// Removes the files that it does not name.
  protocol::Result<void> remove_other_files(const TimerDirectory& directory) const;
};

}  // namespace braid::broker

#pragma once

#include "protocol/base/bytes.h"
#include "protocol/base/result.h"
#include "storage/commitlog/format/commit_log_format.h"
#include "storage/commitlog/state/shard_state.h"
#include "storage/commitlog/write/log_appender.h"
#include "storage/commitlog/write/log_progress.h"
#include "storage/types.h"

namespace braid::storage {

/// Appends entries that are no batches, and applies each to the state at once. They have the room that is kept back for
/// them; what is appended may be answered when the log is synced up to the position that is returned. Errors are those
/// of a reservation. The lane's.
class ControlLog {
 public:
  /// All outlive it.
  ControlLog(LogAppender& appender, const LogProgress& progress, ShardState& state)
      : appender_(appender), progress_(progress), state_(state) {}

  Result<LogPosition> append(EntryHeader header, ByteView payload = {}, Purpose purpose = Purpose::kEssential);

 private:
  LogAppender& appender_;
  const LogProgress& progress_;
  ShardState& state_;
};

}  // namespace braid::storage

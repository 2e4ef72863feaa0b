#pragma once

#include <cstdint>
#include <vector>

#include "protocol/base/result.h"
#include "storage/commitlog/format/control_entry.h"
#include "storage/commitlog/format/log_geometry.h"
#include "storage/commitlog/state/shard_state.h"
#include "storage/commitlog/write/control_log.h"
#include "storage/types.h"

namespace braid::storage {

/// All that a shard is, on its way into the log piece by piece, so that it may be larger than a log file and holds up
/// nobody. Other entries come in between: each piece says what is so where it stands. The lane's.
class StateSnapshot {
 public:
  StateSnapshot() = default;
  /// `left_out`: log files that it does not keep.
  explicit StateSnapshot(const std::vector<LogPosition>& left_out) : left_out_(left_out) {}

  /// Where the piece ends. An error is that of a reservation: the same piece is due again.
  Result<LogPosition> append_piece(const ShardState& state, const LogGeometry& geometry, ControlLog& control);
  bool is_complete() const { return is_complete_; }

  /// About what all pieces would take now. It costs a look at each partition.
  static std::int64_t bytes_of(const ShardState& state);

 private:
  std::vector<LogPosition> left_out_;
  LogPosition first_piece_;
  std::int64_t pieces_ = 0;
  PartitionId next_{0};  // no piece has it, nor one that was made later
  bool is_complete_ = false;
};

}  // namespace braid::storage

#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "protocol/base/clock.h"
#include "storage/commitlog/maintenance/store_chores.h"
#include "storage/commitlog/maintenance/zeroing_policy.h"
#include "storage/commitlog/open_shard.h"
#include "storage/types.h"

namespace braid::storage {

/// Zeroes allocated blocks ahead of the log's end, as its ZeroingPolicy decides, and gives the policy its measurements.
/// It knows which of those blocks have been written before. It belongs to the lane.
class BlockZeroing {
 public:
  /// The shard must outlive this object.
  explicit BlockZeroing(OpenShard& shard) : shard_(shard) {}

  /// These blocks hold zeros or a freed file's entries.
  void note_written(LogPosition begin, LogPosition end) { written_.push_back({begin, end}); }
  void appended(std::int64_t bytes) { window_bytes_ += bytes; }
  /// Takes the measurements. It is called often, and directly after a task has finished.
  void observe(protocol::Instant now);
  bool is_active() const { return policy_.is_zeroing(); }
  /// A task that zeroes prepared blocks which start less than `lead_bytes` after the log's end, or null if none is due.
  /// Until it has finished, nothing is appended there, and the caller must start no other task on the log's blocks.
  std::unique_ptr<StoreChore> next_chore(std::int64_t lead_bytes);

 private:
  struct Range {
    LogPosition begin;
    LogPosition end;
  };

  /// The first position from `from` on that is not known to be written.
  LogPosition skip_written(LogPosition from) const;
  void observe_commit(const TimedCommit& commit);
  void observe_load();

  OpenShard& shard_;
  ZeroingPolicy policy_;
  std::vector<Range> written_;  // the pieces and files that the log has not passed yet
  LogPosition zeroed_end_;      // of the last piece; a gap before it stays unwritten
  protocol::Instant now_{};     // of the last observe()
  protocol::Instant piece_began_{};
  std::optional<std::int64_t> finished_piece_bytes_;
  // The current load window: its batches, and the state at its start.
  std::int64_t window_bytes_ = 0;
  protocol::Instant window_began_{};
  LogPosition window_synced_ = shard_.opened_at;
  LogPosition window_awaited_ = shard_.opened_at;
  std::int64_t window_sync_count_ = 0;
};

}  // namespace braid::storage

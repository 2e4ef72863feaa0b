#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <set>

#include "storage/commitlog/maintenance/queue_formats.h"
#include "storage/commitlog/maintenance/store_chores.h"
#include "storage/commitlog/open_shard.h"

namespace braid::storage {

/// Decides when a checkpoint is due, encodes it, and has it written into the older of the two slots once the log is
/// synced up to its position. Belongs to the lane.
class Checkpointer {
 public:
  /// The shard and the formats must outlive this object.
  Checkpointer(OpenShard& shard, QueueFormats& formats, const RecoveredShard& recovered)
      : shard_(shard),
        formats_(formats),
        sequence_(recovered.checkpoint_sequence),
        slot_(recovered.checkpoint_slot),
        stored_(shard.report.scanned_from),
        slot_positions_(recovered.checkpoint_positions) {}

  /// The position of the last checkpoint that is on disk.
  LogPosition stored() const { return stored_; }
  /// The positions below the log's present end from which a later start may replay it.
  std::set<LogPosition> replay_starts() const { return {slot_positions_[0], slot_positions_[1], pending_position_}; }
  /// No start needs the log files that were freed before: it reads from the checkpoint on, or, without one, what is
  /// there.
  LogPosition freed_may_go() const { return has_no_checkpoint_ ? LogPosition{INT64_MAX} : stored_; }
  /// True if the last checkpoint covers the whole log and every unlogged change.
  bool is_current() const { return stored_ == shard_.tail.end() && !has_unlogged_change_; }
  /// True if a checkpoint should come before queue write-out, so that recovery time stays bounded.
  bool is_overdue() const { return uncovered_bytes() / 2 >= early_bytes(); }

  /// Something has changed that only a checkpoint stores.
  void note_unlogged_change() { has_unlogged_change_ = true; }
  void request() { is_requested_ = true; }
  /// Null if no checkpoint is ready. `is_awaited` says that freed files wait for one.
  std::unique_ptr<StoreChore> next_chore(bool is_awaited);

 private:
  std::int64_t uncovered_bytes() const { return shard_.tail.end().value - stored_.value; }
  std::int64_t early_bytes() const;
  void begin();

  OpenShard& shard_;
  QueueFormats& formats_;
  std::uint64_t sequence_;
  int slot_;
  LogPosition stored_;
  std::array<LogPosition, 2> slot_positions_;
  protocol::Bytes pending_;  // encoded, waits until the log is synced up to its position
  LogPosition pending_position_;
  std::int64_t last_bytes_ = 0;  // of the last one that was encoded
  bool is_requested_ = false;
  bool has_no_checkpoint_ = false;  // the disk had no room for one that dead files waited for
  bool has_unlogged_change_ = false;
};

}  // namespace braid::storage

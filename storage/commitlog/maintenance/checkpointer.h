#pragma once

#include <array>
#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <utility>

#include "protocol/base/clock.h"
#include "storage/commitlog/maintenance/queue_formats.h"
#include "storage/commitlog/maintenance/store_chores.h"
#include "storage/commitlog/open_shard.h"
#include "storage/commitlog/state/checkpoint.h"
#include "storage/commitlog/state/checkpoint_encoder.h"

namespace braid::storage {

/// Decides when a checkpoint is due, encodes it, and has it written into the older of the two slots once the log is
/// synced up to its position. A large one is encoded and written a piece at a time. Belongs to the lane.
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
  ~Checkpointer() { shard_.state.before_change = nullptr; }
  Checkpointer(const Checkpointer&) = delete;
  Checkpointer& operator=(const Checkpointer&) = delete;

  /// The position of the last checkpoint that is on disk.
  LogPosition stored() const { return stored_; }
  /// The positions below the log's present end from which a later start may replay it.
  std::set<LogPosition> replay_starts() const { return {slot_positions_[0], slot_positions_[1], pending_.position}; }
  /// No start needs the log files that were freed before: it reads from the checkpoint on, or, without one, what is
  /// there.
  LogPosition freed_may_go() const;
  /// True if the last checkpoint covers the whole log and every unlogged change.
  bool is_current() const { return stored_ == shard_.tail.end() && !has_unlogged_change_ && partial_ == nullptr; }
  /// True if a checkpoint should come before queue write-out, so that recovery time stays bounded.
  bool is_overdue() const { return is_encoding() || uncovered_bytes() / 2 >= early_bytes(); }
  /// While this holds, a change to a partition costs a copy of it.
  bool is_encoding() const { return encoder_ != nullptr; }
  /// What the queues held at the latest checkpoint. It is returned once.
  std::optional<WaitingQueues> take_waiting_queues() { return std::exchange(waiting_queues_, std::nullopt); }

  /// Something has changed that only a checkpoint stores.
  void note_unlogged_change() { has_unlogged_change_ = true; }
  void request() {
    is_requested_ = true;
    retry_at_ = {};
  }
  /// Null if no checkpoint is ready. `is_awaited` says that freed files wait for one.
  std::unique_ptr<StoreChore> next_chore(bool is_awaited, protocol::Instant now);
  /// Any thread. Whether discard_chore() has a task.
  bool may_discard() const { return may_discard_; }
  /// Deletes both slots, because the log needs their space. A new checkpoint follows when there is space for it.
  std::unique_ptr<StoreChore> discard_chore();

 private:
  std::int64_t uncovered_bytes() const { return shard_.tail.end().value - stored_.value; }
  std::int64_t interval_bytes() const;
  std::int64_t early_bytes() const;
  void begin();
  void encode_piece();
  void end_encoding();
  std::unique_ptr<StoreChore> write_chore(bool is_awaited, protocol::Instant now);
  void abandon();
  void note_discarded();

  OpenShard& shard_;
  QueueFormats& formats_;
  std::uint64_t sequence_;
  int slot_;
  LogPosition stored_;
  std::array<LogPosition, 2> slot_positions_;

  // The latest checkpoint that has begun.
  CheckpointHeader pending_;
  std::unique_ptr<CheckpointEncoder> encoder_;  // until the last piece is encoded
  std::shared_ptr<PartialCheckpoint> partial_;  // if there are several pieces
  protocol::Bytes piece_;                       // waits until the log is synced up to the checkpoint's position
  std::int64_t encoded_bytes_ = 0;
  std::int64_t expected_bytes_ = 0;  // until the first piece is written

  std::optional<WaitingQueues> waiting_queues_;
  std::int64_t last_bytes_ = 0;  // of the last one that was encoded completely
  bool is_requested_ = false;
  protocol::Instant retry_at_{};    // the disk had no space for the last one
  bool has_no_checkpoint_ = false;  // both slots have been deleted
  std::atomic<bool> may_discard_{true};
  bool has_unlogged_change_ = false;
};

}  // namespace braid::storage

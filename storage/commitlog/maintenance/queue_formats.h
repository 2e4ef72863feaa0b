#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <vector>

#include "protocol/base/clock.h"
#include "storage/commitlog/maintenance/queue_review.h"
#include "storage/commitlog/maintenance/store_chores.h"
#include "storage/commitlog/recovery/queue_rebuild.h"
#include "storage/commitlog/state/shard_state.h"
#include "storage/commitlog/write/log_progress.h"
#include "storage/consumequeue/consume_queue_files.h"
#include "storage/consumequeue/format_choice.h"

namespace braid::storage {

/// The size of a topic's queues, including what is not in files yet, and of the batches that they index.
struct QueueUsage {
  std::int64_t queue_bytes = 0;
  std::int64_t data_bytes = 0;
  std::int64_t compact_partitions = 0;
};

/// Brings each queue into the format that its topic asks for. Belongs to the lane.
///
/// The new files are built from the log while the old ones are still read and written. When they have caught up, the
/// partition switches between two tasks. The old files are deleted once both checkpoint slots name the new format, so
/// whichever slot a recovery uses, it finds the files that the slot describes.
///
/// Conversions that nobody asked for explicitly are throttled, and give way to the log when the disk is full.
class QueueFormats {
 public:
  /// All arguments must outlive this object.
  QueueFormats(const QueueRebuild::Source& source, ConsumeQueueFiles& queues, const LogProgress& progress)
      : source_(source), queues_(queues), progress_(progress) {}

  /// Until the first call, no format changes.
  void configure(const QueueSettings& settings);
  /// Changes the setting of one topic, after a first configure(). A deleted topic has no setting.
  void configure_topic(const TopicId& topic, std::int32_t partition_count, std::optional<QueueSetting> setting);
  /// Lets the copy of a partition, which was just created in this store, keep the format that auto chose in `source`.
  void inherit(const QueueFormats& source, const TopicId& topic, QueueId queue);
  /// The partitions whose queue does not have its format yet.
  std::size_t pending_count() const { return pending_.size(); }
  /// What the running conversion still has to read of the log.
  std::int64_t remaining_bytes() const { return remaining_bytes_; }
  /// The automatic conversions that have finished since the store was opened.
  std::uint64_t automatic_count() const { return automatic_count_; }
  /// Whether an automatic conversion is waiting for disk space.
  bool lacks_space() const { return review_.lacks_space(); }

  // -- for the store

  void created(PartitionId partition);
  /// Records were added to the partition or removed from it.
  void resized(const ShardPartition& partition) { review_.note_change(partition); }
  /// Switches the queues that have nothing in their files. No task may be running. Returns whether any may have
  /// switched.
  bool step();
  bool needs_checkpoint() const { return !retired_.empty() && older_slot_ <= last_retired_at_; }
  void checkpoint_begun() { ++checkpoints_begun_; }
  /// The checkpoint that was begun last is durable.
  void checkpoint_stored();
  /// The task that deletes files of the wrong format, or null.
  std::unique_ptr<StoreChore> removal_chore();
  /// The next step of a conversion, or null.
  std::unique_ptr<StoreChore> next_chore(protocol::Instant now);
  /// Abandons conversions, so that they do not delay a shutdown.
  void close() { is_closing_ = true; }

 private:
  void apply_setting(PartitionId id, const ShardPartition& partition, QueueSetting setting);
  void switch_format(const ShardPartition& partition);
  void cancel(PartitionId partition);
  void retire(PartitionId partition);
  std::unique_ptr<StoreChore> leftover_chore();
  std::unique_ptr<StoreChore> admission_chore();
  bool begin_pass();
  std::unique_ptr<StoreChore> pass_chore(protocol::Instant now);
  void abandon_pass(protocol::Instant now);
  void finish_pass();

  const QueueRebuild::Source source_;
  ConsumeQueueFiles& queues_;
  const LogProgress& progress_;
  std::optional<QueueSettings> settings_;
  QueueReview review_{source_.state};
  std::set<PartitionId> pending_;    // to be converted to the other format
  std::set<PartitionId> automatic_;  // the part of pending_ that auto has chosen
  std::uint64_t automatic_count_ = 0;
  // A throttled step is due at this time, or when the log has reached this position.
  protocol::Instant next_step_ = {};
  LogPosition next_step_position_ = {};
  bool has_new_pending_ = false;
  std::shared_ptr<QueueRebuild> rebuild_;
  std::int64_t remaining_bytes_ = 0;
  std::vector<PartitionId> unchecked_;  // a crash may have left files of the other format
  std::set<PartitionId> retired_;       // their files of the other format are to be deleted
  bool is_closing_ = false;

  // Checkpoints are numbered from 1 since the store was opened.
  std::uint64_t checkpoints_begun_ = 0;
  std::uint64_t last_retired_at_ = 0;
  std::uint64_t older_slot_ = 0;
  std::uint64_t newer_slot_ = 0;
};

}  // namespace braid::storage

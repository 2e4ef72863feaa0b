#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "protocol/base/clock.h"
#include "storage/commitlog/maintenance/store_chores.h"
#include "storage/commitlog/open_shard.h"

namespace braid::storage {

/// Gives files to the ConsumeQueues of users' topics that are too short for a write-out, so that they can be inspected.
///
/// Such a file is only a copy. Its units stay in memory and in the checkpoint, and the store never reads it, so it
/// needs no fsync and its tasks never fail. To recovery it looks like a write-out that no checkpoint has recorded.
///
/// Copies are updated in passes, while users' topics are idle. Each queue directory and each topic directory takes one
/// file of the budget, until its partition is deleted or written out. Belongs to the lane.
class QueueCopies {
 public:
  /// The shard must outlive this object.
  explicit QueueCopies(OpenShard& shard);

  /// Records were added to this partition, or removed from it.
  void changed(const ShardPartition& partition) { is_changed_ = is_changed_ || is_of_user(partition); }
  /// Some partition was truncated or deleted, or has another format.
  void changed() { is_changed_ = true; }
  /// Another task may have changed the files or the tag hashes of any queue.
  void invalidate();

  /// The next step of a pass, or null.
  std::unique_ptr<StoreChore> next_chore(protocol::Instant now);
  /// The next step of deleting all copies, or null. They return when the disk has enough space again.
  std::unique_ptr<StoreChore> release_chore();
  /// Updates all copies on the calling thread, at a clean stop. No task may be running.
  void close();

 private:
  /// Everything that the content of a copy depends on, apart from the tag hashes.
  struct Version {
    std::uint64_t generation = 0;
    QueueFormat format = QueueFormat::kRocketMq;
    Offset begin;
    Offset end;

    bool operator==(const Version&) const = default;
  };
  struct Copy {
    std::shared_ptr<const PartitionIdentity> identity;
    std::optional<Version> stored = {};       // unset if the file may hold anything
    std::optional<QueueFormat> written = {};  // the format of the file that this object has written
  };
  struct Update {
    PartitionId partition;
    std::shared_ptr<const PartitionIdentity> identity;
    Version version;
    QueueWrite units = {};  // without runs if the queue is not worth a file
    std::optional<QueueFormat> obsolete = {};
    bool is_done = false;
  };
  struct Step {
    std::vector<Update> updates;
    bool lacks_space = false;
  };

  static bool is_of_user(const ShardPartition& partition) {
    return !partition.identity->name.empty() && !partition.identity->name.starts_with("__");
  }
  bool is_log_synced() const { return shard_.progress.synced() == shard_.tail.end(); }
  std::size_t used_files() const { return copies_.size() + topics_.size(); }
  bool has_budget() const { return used_files() < shard_.options.queue_copy_files_max; }
  Copy& charge(const ShardPartition& partition);
  void refund(PartitionId partition);
  void refund_gone();
  std::unique_ptr<StoreChore> survey_chore();
  std::unique_ptr<StoreChore> pass_chore(protocol::Instant now);
  const ShardPartition* advance();
  std::optional<Update> plan_update(const ShardPartition& partition);
  /// Maintenance thread.
  void run(Step& step, std::size_t partition_count) const;
  Result<void> apply(const Update& update) const;

  OpenShard& shard_;
  std::map<PartitionId, Copy> copies_;
  std::map<TopicId, std::size_t> topics_;  // the number of each topic's entries in copies_
  // The partitions in this range may have a directory from an earlier run that is not in copies_ yet.
  PartitionId survey_next_ = {};
  PartitionId survey_end_ = {};
  std::optional<PartitionId> pass_next_;  // unset between passes
  protocol::Instant due_at_ = {};
  bool is_changed_ = true;  // since the last next_chore(); after a start, a crash may have damaged any copy
  bool needs_pass_ = false;
  bool lacks_space_ = false;  // at the last step that had something to write
};

}  // namespace braid::storage

#pragma once

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <vector>

#include "storage/commitlog/maintenance/queue_write_out.h"
#include "storage/commitlog/maintenance/store_chores.h"
#include "storage/commitlog/state/shard_state.h"
#include "storage/index/queue_tags.h"

namespace braid::storage {

/// Reads and replaces the tag hashes of the ConsumeQueues. Replacing is a maintenance task, so it never overlaps with
/// another write to the same files. Belongs to the lane.
class TagBackfill final : public QueueTags {
 public:
  /// All arguments must outlive this object.
  TagBackfill(ShardState& state, ConsumeQueueFiles& queues, QueueWriteOut& write_out)
      : state_(state), queues_(queues), write_out_(write_out) {}

  OffsetSpan offsets(const TopicId& topic, QueueId queue) const override;
  bool stores_hashes(const TopicId& topic, QueueId queue) const override;
  Read plan_read(const TopicId& topic, QueueId queue, OffsetSpan span) override;
  void rewrite(const TopicId& topic, QueueId queue, Offset first, std::vector<std::int64_t> hashes) override;
  std::size_t backlog() const override { return backlog_; }

  /// Updates the entries in memory and returns the task that updates the files. Null if there is nothing to do now.
  std::unique_ptr<StoreChore> next_chore();

 private:
  struct Rewrite {
    std::shared_ptr<const PartitionIdentity> identity;
    std::uint64_t generation = 0;
    Offset first;
    std::vector<std::int64_t> hashes;
  };

  ShardPartition* find(const TopicId& topic, QueueId queue) const;

  ShardState& state_;
  ConsumeQueueFiles& queues_;
  QueueWriteOut& write_out_;
  std::deque<Rewrite> waiting_;
  std::size_t backlog_ = 0;
};

}  // namespace braid::storage

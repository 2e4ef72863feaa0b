#pragma once

#include <cstddef>
#include <memory>
#include <vector>

#include "storage/commitlog/maintenance/store_chores.h"
#include "storage/commitlog/state/shard_state.h"
#include "storage/commitlog/write/log_progress.h"
#include "storage/consumequeue/consume_queue.h"
#include "storage/consumequeue/consume_queue_files.h"
#include "storage/env/file_system.h"
#include "storage/types.h"

namespace braid::storage {

/// Takes units from full queues in memory to their files, in rounds: a round begins when enough has gathered in all
/// queues together, since each write-out ends with a sync of the file system, and goes on until no queue is full. The
/// lane's.
class QueueWriteOut {
 public:
  struct Options {
    std::size_t queue_bytes_max = 0;  // in memory: with more a queue is full
    std::size_t round_bytes = 0;
  };
  /// All outlive it.
  QueueWriteOut(FileSystem& files, ConsumeQueueFiles& queues, const LogProgress& progress, ShardState& state,
                const Options& options);

  /// After an append: the partition's queue has grown from so many waiting bytes.
  void grown(PartitionId partition, const ConsumeQueue& queue, std::size_t from_bytes);
  /// Null: there is nothing to write.
  std::unique_ptr<StoreChore> next_chore();

 private:
  bool is_full(const ConsumeQueue& queue) const { return queue.waiting_bytes() > options_.queue_bytes_max; }
  void finish(const WriteQueues& chore, bool disk_full);

  FileSystem& files_;
  ConsumeQueueFiles& queues_;
  const LogProgress& progress_;
  ShardState& state_;
  const Options options_;
  std::vector<PartitionId> full_;   // may name one twice, or one that is gone
  std::size_t gathered_bytes_ = 0;  // since the last round began
  bool in_round_ = false;
};

}  // namespace braid::storage

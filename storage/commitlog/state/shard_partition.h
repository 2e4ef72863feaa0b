#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>

#include "protocol/base/bytes.h"
#include "storage/commitlog/state/partition_slices.h"
#include "storage/commitlog/state/read_hints.h"
#include "storage/consumequeue/consume_queue.h"
#include "storage/consumequeue/queue_name.h"
#include "storage/offsets/epoch_history.h"
#include "storage/offsets/start_offset.h"
#include "storage/types.h"

namespace braid::storage {

/// What readers on other threads need of a partition while the lane goes on. Shared; but for what is the lane's only
/// the atomics change.
struct PartitionIdentity {
  TopicId topic;
  QueueId queue;
  /// Somebody met a unit in the queue's files that does not lead to what it should.
  mutable std::atomic<bool> queue_doubted{false};
  /// The queue's files were built anew while the store is open: what is wrong in them now, the log says.
  mutable std::atomic<bool> queue_rebuilt{false};
  /// The format of the queue's files. The lane changes it when the files of both formats are complete.
  std::atomic<QueueFormat> queue_format{QueueFormat::kRocketMq};
  bool provisional = false;    // the lane's: batches of it were replayed, but nothing yet said that it exists
  bool awaits_review = false;  // belongs to the lane; set while the partition is queued in QueueReview
  bool is_relocated = false;   // belongs to the lane; some of its records have been moved to segments
  std::string name;
  std::atomic<std::uint64_t> generation{0};
  std::atomic<std::int64_t> start{0};  // as the lane decided it: what is below may be gone
  mutable ReadHints read_hints;

  QueueName queue_name() const { return queue_name(queue_format.load()); }
  QueueName queue_name(QueueFormat format) const { return {topic, name, queue, format}; }
};

/// A partition as the log's entries have made it. Its end is its queue's. There are tens of thousands, most of them
/// idle: what few have takes no place in it.
struct ShardPartition {
  std::shared_ptr<PartitionIdentity> identity;
  PartitionId id;
  std::uint32_t indexing = 0;
  std::uint32_t listed_in = 0;  // the number of the latest snapshot that names it
  StartOffset start;
  EpochHistory epochs;
  ConsumeQueue queue;
  PartitionSlices slices;
  SliceTotals living;  // of the slices that reach the decided start
  Offset kept_as_of;

  protocol::ByteView kept() const { return kept_ ? protocol::ByteView(*kept_) : protocol::ByteView{}; }
  void keep(protocol::ByteView state) {
    kept_ = state.empty() ? nullptr : std::make_unique<protocol::Bytes>(state.begin(), state.end());
  }

 private:
  std::unique_ptr<protocol::Bytes> kept_;  // null: nothing
};

}  // namespace braid::storage

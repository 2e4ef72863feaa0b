#pragma once

#include <boost/circular_buffer.hpp>
#include <cstddef>
#include <deque>
#include <memory>
#include <unordered_map>

#include "storage/log_store.h"

namespace braid::storage {

/// A batch in memory. Copies share the bytes and keep them alive.
struct BufferedBatch {
  std::shared_ptr<const std::byte> data;
  std::size_t size = 0;
  Offset base;
  Offset end;

  ByteView bytes() const { return {data.get(), size}; }
};

/// The newest batches of all partitions. They are the write buffer first, and then serve tail reads. Lane only.
class RecentBatches {
 public:
  explicit RecentBatches(std::size_t bytes_max) : bytes_max_(bytes_max) {}

  /// Copies a batch and stamps the copy with its offset and epoch.
  BufferedBatch copy(const Batch& batch, Offset base);
  /// Keeps the batch at least until `position` has been written.
  void add(PartitionId partition, const BufferedBatch& batch, LogPosition position);
  /// Frees the oldest written batches beyond the size limit.
  void evict(LogPosition written);
  /// The partition's batches so far are no longer found.
  void forget(PartitionId partition) { partitions_.erase(partition); }
  /// The same for those that end above `end`.
  void truncate(PartitionId partition, Offset end);
  /// The batches that answer the request; none if the first one is not in memory.
  protocol::RecycledVector<BufferedBatch> find(PartitionId partition, const ReadRequest& request) const;

 private:
  struct Entry {
    BufferedBatch batch;
    PartitionId partition;
    LogPosition position;
  };
  std::shared_ptr<std::byte> allocate(std::size_t size);

  const std::size_t bytes_max_;
  std::size_t bytes_ = 0;
  std::deque<Entry> entries_;                                                                 // in append order
  std::unordered_map<PartitionId, boost::circular_buffer<const BufferedBatch*>> partitions_;  // point into entries_
  std::shared_ptr<std::byte> block_;
  std::size_t block_used_ = 0;
};

}  // namespace braid::storage

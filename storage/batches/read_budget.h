#pragma once

#include <algorithm>
#include <cstddef>
#include <utility>

namespace braid::storage {

/// The byte limit that the partitions of one read share, in order (KIP-74).
struct ReadBudget {
  std::size_t bytes_left = 0;
  bool first_batch_exempt = true;  // the first batch of all may exceed every limit, so that a consumer makes progress
  std::size_t first_batch_bytes_max = 0;  // a partition's first batch may exceed its limit up to this size
  bool ends_together = false;  // partitions may get less than their limits, to stay close together in a shared log
  std::size_t sweep_bytes =
      0;  // unless 0, a shared log returns only about this much: the batches that come first in it

  bool exhausted() const { return bytes_left == 0 && !first_batch_exempt; }

  /// Admits the next batch of a partition that has `partition_bytes` so far. False ends that partition's read.
  bool take(std::size_t batch_bytes, std::size_t partition_bytes, std::size_t partition_bytes_max) {
    if (!std::exchange(first_batch_exempt, false)) {
      if (partition_bytes == 0) partition_bytes_max = std::max(partition_bytes_max, first_batch_bytes_max);
      // Kafka fills the rest of the response with a partial batch, so later partitions get nothing there either.
      if (batch_bytes > bytes_left && partition_bytes > 0 && partition_bytes + bytes_left <= partition_bytes_max)
        bytes_left = 0;
      if (batch_bytes > bytes_left || partition_bytes + batch_bytes > partition_bytes_max) return false;
    }
    bytes_left -= std::min(bytes_left, batch_bytes);
    return true;
  }
};

}  // namespace braid::storage

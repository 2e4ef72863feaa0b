#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <vector>

#include "storage/index/candidates.h"

namespace braid::storage {

/// Access to the tag hashes in the ConsumeQueues. Only the commitlog layout has them. Belongs to the lane.
class QueueTags {
 public:
  /// Returns one hash per offset. Runs on any thread, and may wait for the disk.
  using Read = std::function<Result<std::vector<std::int64_t>>()>;

  virtual ~QueueTags() = default;

  /// The offsets that have ConsumeQueue entries. Relocated records are below them.
  virtual OffsetSpan offsets(const TopicId& topic, QueueId queue) const = 0;
  /// False for a compact ConsumeQueue, which has no hashes to read or rewrite.
  virtual bool stores_hashes(const TopicId& topic, QueueId queue) const = 0;
  /// `span` must lie within offsets().
  virtual Read plan_read(const TopicId& topic, QueueId queue, OffsetSpan span) = 0;
  /// Replaces the hashes from `first` on, in the background and not durably.
  virtual void rewrite(const TopicId& topic, QueueId queue, Offset first, std::vector<std::int64_t> hashes) = 0;
  /// The number of hashes that wait to be rewritten. The caller of rewrite() keeps it bounded.
  virtual std::size_t backlog() const = 0;
};

}  // namespace braid::storage

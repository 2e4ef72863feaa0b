#include "broker/partition/read/visibility.h"

#include <algorithm>

namespace braid::broker {

storage::Offset visible_end(const Partition& partition, Isolation isolation) {
  const storage::Offset high_watermark = partition.high_watermark();
  const storage::Offset end = isolation == Isolation::kReadCommitted ? partition.last_stable_offset() : high_watermark;
  return end == high_watermark ? end : std::clamp(partition.view().start, end, high_watermark);
}

std::optional<std::vector<storage::AbortedTransaction>> list_aborted(const Partition& partition, LogVersion version,
                                                                     storage::Offset begin, storage::Offset end) {
  const storage::PartitionView view = partition.view();
  const bool was_compacted = std::max(begin, version.compacted_end) < std::min(end, view.compacted_end);
  if (begin < view.start || was_compacted || partition.leader_epoch() != version.epoch) return std::nullopt;
  // If a listed transaction has lost its marker to compaction, consumers skip its producer's committed records.
  return partition.producers().find_aborted(std::max(begin, view.compacted_end), end);
}

}  // namespace braid::broker

#include "storage/cleaner/retention/first_batches.h"

#include <optional>

namespace braid::storage {

const Span* FirstBatches::find(const SurveyedPartition& partition, Offset start) const {
  const auto found = entries_.find(partition.id);
  if (found == entries_.end()) return nullptr;
  const Entry& first = found->second;
  const bool is_current = first.start == start && first.generation == partition.entry.generation &&
                          first.truncations == partition.truncations;
  return is_current ? &first.batch : nullptr;
}

void FirstBatches::note(const SurveyedPartition& partition, Offset start, const Span& batch) {
  entries_[partition.id] = {start, partition.entry.generation, partition.truncations, batch};
}

void FirstBatches::recall(const LayoutSpace& layout, const SurveyedPartition& partition, Offset start,
                          const Span& span) {
  std::optional<std::int64_t> timestamp;
  if (span.log_file) {
    timestamp = layout.cached_timestamp(partition.id, span.begin);
  } else if (span.dead_bytes == 0) {
    timestamp = span.first_timestamp;
  }
  if (timestamp >= 0)
    note(partition, start,
         {.begin = span.begin, .end = Offset{span.begin.value + 1}, .bytes = 1, .timestamp_max = *timestamp});
}

void FirstBatches::limit_to(std::size_t partitions) {
  if (entries_.size() > 2 * partitions) entries_.clear();
}

}  // namespace braid::storage

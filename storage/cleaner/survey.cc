#include "storage/cleaner/survey.h"

#include <algorithm>
#include <optional>

namespace braid::storage {

std::string SurveyedPartition::name() const { return topic_name + "-" + std::to_string(entry.key.queue.value); }

std::int64_t SurveyedPartition::live_bytes() const {
  std::int64_t bytes = 0;
  for (const Span& span : spans) bytes += span.bytes;
  return bytes;
}

std::int64_t SurveyedPartition::age_from_ms(Offset end, std::int64_t timestamp_max, std::int64_t now_ms) const {
  const std::int64_t stated_ms = timestamp_max < 0 ? INT64_MAX : timestamp_max;
  // A mark that was made while the clock was behind must not age records once the clock has been corrected.
  if (stated_ms <= now_ms) return stated_ms;
  return end <= entry.age_mark.end ? std::min(stated_ms, entry.age_mark.time_ms) : stated_ms;
}

void CutTracker::pass(const protocol::RecordBatch& batch) {
  cut_ = {.offset = Offset{batch.next_offset()}};
  while (!spans_.empty() && spans_.front().end < cut_.offset) {
    spans_ = spans_.subspan(1);
    passed_bytes_ = 0;
  }
  if (spans_.empty()) return;
  passed_bytes_ += static_cast<std::int64_t>(batch.bytes().size());
  const Span& span = spans_.front();
  if (span.dead_bytes) {
    cut_.dead_bytes = *span.dead_bytes + passed_bytes_;
  } else if (span.end == cut_.offset) {
    cut_.dead_bytes = span.bytes;
  }
}

}  // namespace braid::storage

#include "storage/cleaner/survey/survey.h"

#include <algorithm>
#include <optional>

#include "storage/cleaner/limits.h"

namespace braid::storage {

std::string SurveyedPartition::name() const { return topic_name + "-" + std::to_string(entry.key.queue.value); }

std::int64_t SurveyedPartition::live_bytes() const {
  std::int64_t bytes = 0;
  for (const Span& span : spans) bytes += span.bytes;
  return bytes;
}

std::int64_t SurveyedPartition::unmoved_bytes(Offset end) const {
  std::int64_t bytes = 0;
  for (auto span = std::ranges::upper_bound(spans, entry.boundary, {}, &Span::end);
       span != spans.end() && span->begin < end; ++span) {
    const Span part = part_of(*span, entry.boundary, end);
    bytes += part.bytes + part.framing_bytes;
  }
  return bytes;
}

std::int64_t SurveyedPartition::new_horizon_ms(std::int64_t at_ms) const {
  return later_by(stamp_ms(at_ms), std::min(policy.delete_retention_ms, INT64_MAX / 2));
}

std::int64_t SurveyedPartition::horizon_due_ms(std::int64_t horizon_ms) const {
  return due_ms(std::max<std::int64_t>(horizon_ms, 0) - policy.delete_retention_ms, policy.delete_retention_ms);
}

bool SurveyedPartition::has_unusable_timestamps(Offset from, std::int64_t now_ms) const {
  if (from >= high_watermark) return false;
  return undated_end > from || std::ranges::any_of(spans, [&](const Span& span) {
           return span.end > from && (span.timestamp_max < 0 || span.timestamp_max > now_ms + kClockSkewMs);
         });
}

std::int64_t SurveyedPartition::arrival_ms(Offset end) const {
  const auto seen = std::ranges::lower_bound(arrivals, end, {}, &AgeMark::end);
  const std::int64_t seen_ms = seen == arrivals.end() ? INT64_MAX : seen->time_ms;
  return end <= entry.age_mark.end ? std::min(seen_ms, entry.age_mark.time_ms) : seen_ms;
}

std::int64_t SurveyedPartition::age_from_ms(Offset end, std::int64_t timestamp_max, std::int64_t now_ms) const {
  if (timestamp_max < 0)
    return arrivals.empty() && end <= high_watermark ? std::min(arrival_ms(end), undated_from_ms) : arrival_ms(end);
  // A mark that was made while the clock was behind must not age records once the clock has been corrected.
  return timestamp_max <= now_ms ? timestamp_max : std::min(timestamp_max, arrival_ms(end));
}

// The span's greatest timestamp says nothing about its batches that have none.
std::int64_t SurveyedPartition::age_from_ms(const Span& span, std::int64_t now_ms) const {
  const std::int64_t dated_ms = age_from_ms(span.end, span.timestamp_max, now_ms);
  const Offset doubtful_end = std::max(undated_end, entry.age_mark.end);
  return span.begin < doubtful_end ? std::max(dated_ms, arrival_ms(std::min(span.end, doubtful_end))) : dated_ms;
}

// Younger batches from a slow clock can hide behind the greatest timestamp, but not before a span that is old itself.
std::int64_t SurveyedPartition::whole_age_from_ms(const Span& span, std::int64_t age_ms, std::int64_t now_ms) const {
  const std::int64_t from_ms = age_from_ms(span, now_ms);
  if (age_ms < 0 || from_ms > cutoff_ms(age_ms, now_ms)) return INT64_MAX;
  if (clock == nullptr || !clock->keeps_slow_stamps(age_ms)) return from_ms;
  const auto next = std::ranges::upper_bound(spans, span.end, {}, &Span::end);
  return next != spans.end() && due_ms(age_from_ms(*next, now_ms), age_ms) <= now_ms ? from_ms : INT64_MAX;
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
  if (span.files > 1) return;  // it is unknown where in the span the cut's file begins
  if (span.dead_bytes) {
    cut_.dead_bytes = *span.dead_bytes + passed_bytes_;
  } else if (span.end == cut_.offset) {
    cut_.dead_bytes = span.bytes;
  }
}

}  // namespace braid::storage

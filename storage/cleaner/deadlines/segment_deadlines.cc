#include "storage/cleaner/deadlines/segment_deadlines.h"

#include <algorithm>
#include <array>
#include <cstddef>

#include "storage/cleaner/limits.h"

namespace braid::storage {
namespace {

/// Only the first relocated segment and the first of the layout's own can begin with deleted batches. Null if not.
std::array<const Span*, 2> find_cut_segments(const SurveyedPartition& partition) {
  const auto& spans = partition.spans;
  const auto own =
      std::ranges::partition_point(spans, [](const Span& span) { return span.place == Span::Place::kRelocated; });
  const auto if_cut = [](const Span& span) { return !span.log_file && span.dead_bytes != 0 ? &span : nullptr; };
  return {own != spans.begin() ? if_cut(spans.front()) : nullptr, own != spans.end() ? if_cut(*own) : nullptr};
}

/// `seen_ms` is when the deletion was noticed. If it `is_inherited`, it may have happened at any time before.
std::int64_t segment_deadline_ms(const SurveyedPartition& partition, const Span& span, std::int64_t seen_ms,
                                 bool is_inherited, std::int64_t now_ms, std::int64_t check_interval_ms) {
  const CleaningPolicy& policy = partition.configured;
  const auto expiry_ms = [&](std::int64_t timestamp) {
    return policy.retention.ms >= 0 && timestamp >= 0 ? partition.due_ms(timestamp, policy.retention.ms) : INT64_MAX;
  };
  const std::int64_t first_expiry_ms = expiry_ms(span.first_timestamp);
  const std::int64_t assumed_ms = first_expiry_ms <= now_ms ? first_expiry_ms : std::min(span.first_timestamp, seen_ms);
  // A batch without a usable timestamp may have expired a step before it was deleted.
  if (span.first_timestamp < 0 || span.first_timestamp > seen_ms) seen_ms -= retention_step(policy).ms;
  const std::int64_t deleted_ms = std::min(is_inherited ? assumed_ms : seen_ms, first_expiry_ms);
  // If the whole segment expires in time, retention deletes it. A follower learns of that up to a check later.
  // A timestamp from a clock that was ahead can be due before the batches that it hides.
  const std::int64_t last_expiry_ms =
      std::max(expiry_ms(span.timestamp_max), expiry_ms(std::min(span.timestamp_max, now_ms)));
  const std::int64_t deadline_ms = later_by(deleted_ms, policy.segment_ms);
  if (last_expiry_ms == INT64_MAX || last_expiry_ms > std::max(deadline_ms, later_by(deleted_ms, check_interval_ms)))
    return deadline_ms;
  return std::max(deadline_ms, later_by(later_by(last_expiry_ms, check_interval_ms), kClockSkewMs));
}

}  // namespace

std::vector<SegmentDeadlines::Deadline> SegmentDeadlines::update(const Survey& survey, std::int64_t now_ms,
                                                                 std::int64_t check_interval_ms) {
  std::vector<Deadline> deadlines;
  std::map<Key, Deletion> known = std::exchange(deletions_, {});
  if (copied_ms_.size() > 4 * survey.size()) copied_ms_.clear();  // mostly of removed partitions
  for (std::size_t index = 0; index < survey.size(); ++index) {
    const SurveyedPartition& partition = survey[index];
    const CleaningPolicy& policy = partition.configured;
    for (const Span* const span : find_cut_segments(partition)) {
      if (span == nullptr) continue;
      const Key key = key_of(partition.id, *span);
      auto node = known.extract(key);
      if (node && node.mapped().first_timestamp == span->first_timestamp) deletions_.insert(std::move(node));
      const Deletion& deletion =
          deletions_.try_emplace(key, Deletion{span->first_timestamp, now_ms, !has_begun_}).first->second;
      if (policy.segment_ms == INT64_MAX) continue;
      std::int64_t at_ms =
          segment_deadline_ms(partition, *span, deletion.seen_ms, deletion.is_inherited, now_ms, check_interval_ms);
      if (deletion.is_inherited)
        at_ms = std::max(at_ms, deletion.seen_ms + std::min(policy.segment_ms, kShrinkingStartDelayMs));
      if (const auto copied = copied_ms_.find(key); copied != copied_ms_.end())
        at_ms = std::max(at_ms, later_by(copied->second, erasure_ms(policy)));
      deadlines.push_back({index, *span, at_ms});
    }
  }
  has_begun_ = true;
  return deadlines;
}

void SegmentDeadlines::note_shrinking(PartitionId partition, const Span& span, std::int64_t copied_ms) {
  deletions_.erase(key_of(partition, span));
  copied_ms_[key_of(partition, span)] = copied_ms;
}

void SegmentDeadlines::clock_jumped(std::int64_t from_ms, std::int64_t to_ms) {
  const auto move_back = [&](std::int64_t& time_ms) { time_ms -= time_ms > to_ms ? from_ms - to_ms : 0; };
  for (auto& [key, deletion] : deletions_) move_back(deletion.seen_ms);
  for (auto& [key, copied_ms] : copied_ms_) move_back(copied_ms);
}

SegmentRolling SegmentBudget::for_shrinking(const CleaningPolicy& policy) const {
  const std::int64_t share = kTimedSegmentsPerDirectory / std::max<std::int64_t>(partitions, 1);
  return {policy.retention.deletes() ? std::max({policy.segment_ms, check_interval_ms, std::int64_t{1}}) : INT64_MAX,
          std::clamp(share, kTimedSegmentsMin, kTimedSegmentsMax)};
}

SegmentRolling SegmentBudget::for_relocation(const CleaningPolicy& policy) const {
  SegmentRolling rolling = for_shrinking(policy);
  const auto fits = [&](std::int64_t span_ms) {
    return later_by(policy.retention.ms, check_interval_ms) / span_ms < rolling.segments_max;
  };
  if (!fits(rolling.span_ms)) rolling.span_ms = INT64_MAX;
  // retention.bytes passes through a segment at the rate of later traffic, which may be somewhat lower.
  const std::int64_t shorter_ms = std::max({policy.segment_ms / 4 * 3, check_interval_ms, std::int64_t{1}});
  if (policy.retention.bytes >= 0 && rolling.span_ms < INT64_MAX && fits(shorter_ms)) rolling.span_ms = shorter_ms;
  return rolling;
}

}  // namespace braid::storage

#include "storage/cleaner/compaction/compaction_check.h"

#include <algorithm>
#include <iterator>
#include <memory>

#include "storage/cleaner/compaction/compaction_scan.h"

namespace braid::storage {

namespace {

/// Automatic relocation must not make records cleanable any sooner.
bool is_in_active_file(const SurveyedPartition& partition, const Span& span) {
  if (span.place == Span::Place::kActive) return true;
  if (partition.duplicates.empty() || partition.policy.relocate_after_ms >= 0) return false;
  return partition.duplicates.back().place == Span::Place::kActive && span.end > partition.duplicates.back().begin;
}

std::int64_t active_bytes(const SurveyedPartition& partition, const Span& first) {
  std::int64_t bytes = 0;
  for (const Span& span : partition.spans)
    if (span.begin >= first.begin) bytes += span.bytes;
  return bytes;
}

}  // namespace

CompactionCheck::CompactionCheck(StoreAccess& access, const SurveyedPartition& partition, std::int64_t now_ms)
    : access_(access),
      partition_(partition),
      policy_(partition.policy),
      now_ms_(now_ms),
      tombstones_due_(partition.dirty_begin() > partition.entry.start && partition.entry.compaction.horizon_ms &&
                      has_passed(partition.horizon_due_ms(*partition.entry.compaction.horizon_ms))),
      cleanable_end_(partition.dirty_begin()) {
  for (const Span& span : partition.spans)
    if (span.end <= cleanable_end_) clean_bytes_ += span.bytes;
  if (!partition.spans.empty() && partition.spans.back().end > partition.stable_end) valid_until_ms_ = now_ms;
}

Result<Work> CompactionCheck::step() {
  if (!scan_end_) {
    TRY(scan_end_, take_spans());
    if (cleanable_end_ < *scan_end_) TRY_DO(take_indexed());
  }
  bool is_interrupted = false;
  const auto take_batch = [&](const protocol::RecordBatch& batch) {
    const Offset end{batch.next_offset()};
    if (!take(end, partition_.age_from_ms(end, batch.max_timestamp(), now_ms_), std::ssize(batch.bytes())))
      return ScanStep::kStop;
    is_interrupted = access_.step_is_over();
    return continue_if(!is_interrupted);
  };
  TRY_DO(scan_for_compaction(access_, partition_, cleanable_end_, *scan_end_, take_batch));
  return done_if(!is_interrupted);
}

std::optional<Offset> CompactionCheck::due_end() const {
  const bool is_due = tombstones_due_ || (overdue_ && cleanable_bytes_ > 0) || is_dirty_enough(cleanable_bytes_);
  return is_due ? std::optional(cleanable_end_) : std::nullopt;
}

Result<Offset> CompactionCheck::take_spans() {
  if (policy_.compaction_lag_ms_max < INT64_MAX) {
    TRY(const std::int64_t oldest_ms, load_oldest_ms(cleanable_end_));
    overdue_ = has_passed(partition_.due_ms(oldest_ms, policy_.compaction_lag_ms_max));
  }
  if (!tombstones_due_ && !overdue_ && !is_dirty_enough(partition_.live_bytes() - clean_bytes_)) return cleanable_end_;
  for (const Span& span : partition_.spans) {
    if (span.end <= cleanable_end_) continue;
    // Kafka leaves the active segment alone. Records in an active file are cleanable once Kafka would have rolled it.
    if (is_in_active_file(partition_, span) && active_bytes(partition_, span) < policy_.segment_bytes) {
      TRY(const std::int64_t oldest_ms, load_oldest_ms(cleanable_end_));
      if (!has_passed(partition_.due_ms(oldest_ms, std::min(policy_.segment_ms, policy_.compaction_lag_ms_max)))) break;
    }
    if (!take(span.end, partition_.whole_age_from_ms(span, policy_.compaction_lag_ms_min, now_ms_), span.bytes))
      return span.files > 1 ? cleanable_end_ : std::min(span.end, partition_.stable_end);  // too long to scan
  }
  return cleanable_end_;
}

Result<void> CompactionCheck::take_indexed() {
  const auto span = std::ranges::upper_bound(partition_.spans, cleanable_end_, {}, &Span::end);
  if (span == partition_.spans.end()) return protocol::ok();
  std::unique_ptr<SpanIndex> index;
  TRY_DO(access_.host().on_lane([&] { index = access_.open_index(partition_, *span); }));
  if (index == nullptr) return protocol::ok();
  const Result<Span> older = index->find_older(std::max(cleanable_end_, span->begin), *scan_end_,
                                               partition_.cutoff_ms(policy_.compaction_lag_ms_min, now_ms_));
  // After an error, the scan reads all batches and reports the cause.
  if (older.has_value() && older->end > cleanable_end_ && older->timestamp_max >= 0)
    take(older->end, partition_.age_from_ms(*older, now_ms_), older->bytes);
  return protocol::ok();
}

bool CompactionCheck::take(Offset end, std::int64_t age_from_ms, std::int64_t bytes) {
  const std::int64_t lag_ms = policy_.compaction_lag_ms_min;
  if (end > partition_.stable_end || (lag_ms > 0 && partition_.due_ms(age_from_ms, lag_ms) > now_ms_)) {
    valid_until_ms_ = now_ms_;  // some of these records may become cleanable at any time
    return false;
  }
  cleanable_end_ = end;
  cleanable_bytes_ += bytes;
  return true;
}

// The first batch arrived before all others, so its arrival bounds their wait whatever the order of the timestamps.
Result<std::int64_t> CompactionCheck::load_oldest_ms(Offset from) {
  std::int64_t from_ms = partition_.stamp_ms(now_ms_);
  const auto judge = [&](const protocol::RecordBatch& batch) {
    const Offset end{batch.next_offset()};
    from_ms =
        std::min({from_ms, partition_.age_from_ms(end, batch.max_timestamp(), now_ms_), partition_.arrival_ms(end)});
    return ScanStep::kStop;
  };
  TRY_DO(scan_for_compaction(access_, partition_, from, partition_.stable_end, judge));
  for (const Span& span : partition_.spans)
    if (span.end > from && span.end <= partition_.stable_end)
      from_ms = std::min(from_ms, partition_.age_from_ms(span, now_ms_));
  return from_ms;
}

bool CompactionCheck::has_passed(std::int64_t due_ms) {
  if (due_ms > now_ms_) valid_until_ms_ = std::min(valid_until_ms_, due_ms);
  return due_ms <= now_ms_;
}

bool CompactionCheck::is_dirty_enough(std::int64_t bytes) const {
  return static_cast<double>(bytes) > policy_.dirty_ratio_min * static_cast<double>(clean_bytes_ + bytes);
}

}  // namespace braid::storage
